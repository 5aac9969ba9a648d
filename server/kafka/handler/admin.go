package handler

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/invariant"
	"balsa/protocol/acl"
	"balsa/protocol/parts"
)

// control sends a user's request to the controller and waits for at most timeoutMillis; if that is
// 0 or less, the controller's own limit applies.
func control[R kmsg.Response](
	ctx context.Context, b *Broker, by acl.Principal, req kmsg.Request, timeoutMillis int32,
) (R, error) {
	if timeoutMillis > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Duration(timeoutMillis)*time.Millisecond)
		defer cancel()
	}
	var none R
	busy := workOf(ctx).idle()
	answered, err := b.Controller.Do(ctx, by, req)
	busy()
	if err != nil {
		return none, err
	}
	resp, ok := answered.(R)
	invariant.Check(ok, "controller answers %T with %T", req, answered)
	return resp, nil
}

// controlOrRefuse is control for a request whose parts all get the error if the controller does not
// answer.
func controlOrRefuse[R kmsg.Response](
	ctx context.Context, b *Broker, r *Request, req kmsg.Request, timeoutMillis int32,
) R {
	resp, err := control[R](ctx, b, r.Caller.Principal, req, timeoutMillis)
	if err != nil {
		return controlRefusal(req, err).(R)
	}
	return resp
}

// controlRefusal answers a whole request with the controlError of err.
func controlRefusal(req kmsg.Request, err error) kmsg.Response {
	code, message := controlError(err)
	return parts.RefuseWith(req, code, message)
}

// controlError returns the error for each item of a request that the controller did not answer.
// After a timeout the change may still take effect.
func controlError(err error) (code int16, message *string) {
	text := err.Error()
	if code = errorCode(err); code == kerr.UnknownServerError.Code {
		code = kerr.RequestTimedOut.Code
	}
	return code, &text
}
