package console

import (
	"context"
	"errors"

	"balsa/internal/throttle"
	"balsa/protocol/rules/bounds"
)

// slots limits some requests that run at once. One user cannot take all slots.
type slots struct {
	taken chan struct{} // holds a token for each request
	users throttle.Gates[string]
}

func newSlots(n int) *slots { return &slots{taken: make(chan struct{}, n)} }

var errBusy = errors.New("many people read messages in this console")

// take waits for a slot. The caller calls done afterwards. user is "" without a login.
func (p *slots) take(ctx context.Context, user string) (done func(), err error) {
	leave := func() {}
	if user != "" {
		if leave, err = p.users.Enter(ctx, user, int(bounds.ForOne(int64(cap(p.taken))))); err != nil {
			return nil, errBusy
		}
	}
	select {
	case p.taken <- struct{}{}:
		return func() {
			<-p.taken
			leave()
		}, nil
	case <-ctx.Done():
		leave()
		return nil, errBusy
	}
}

// begin waits until a limit allows this request. The caller calls done afterwards.
func (v *visit) begin(limit *slots) (done func(), err error) {
	return limit.take(v.r.Context(), bounds.Caller(v.caller.Principal))
}
