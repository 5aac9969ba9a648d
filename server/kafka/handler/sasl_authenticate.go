package handler

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/timers"
	"balsa/protocol"
	"balsa/protocol/kafkaerr"
	"balsa/server/auth/sasl"
)

// saslAuthenticate answers SaslAuthenticate of a client that is authenticated already, or that need
// not be.
func (b *Broker) saslAuthenticate(_ context.Context, _ *Request, req *kmsg.SASLAuthenticateRequest) kmsg.Response {
	resp := newResponse[*kmsg.SASLAuthenticateResponse](req)
	resp.ErrorCode = kerr.IllegalSaslState.Code
	resp.ErrorMessage = kmsg.StringPtr("SaslAuthenticate request received after successful authentication")
	return resp
}

// authenticate answers SaslAuthenticate. After an error the connection must be closed.
func (a *authentication) authenticate(waiting context.Context, req *kmsg.SASLAuthenticateRequest) (kmsg.Response, error) {
	resp := newResponse[*kmsg.SASLAuthenticateResponse](req)
	answer, lifetime, err := a.step(waiting, req.SASLAuthBytes)
	var failed *sasl.Error
	switch {
	case errors.As(err, &failed):
		resp.ErrorCode = kerr.SaslAuthenticationFailed.Code
		resp.ErrorMessage = kmsg.StringPtr(a.clientMessage(failed))
		return resp, nil
	case err != nil:
		return nil, err
	}
	resp.ErrorMessage, resp.SASLAuthBytes = kmsg.StringPtr(""), answer // not null, as in Kafka
	resp.SessionLifetimeMillis = lifetime.Milliseconds()
	return resp, nil
}

// clientMessage returns the message about a failure for the client. The default is Kafka's.
func (a *authentication) clientMessage(failed *sasl.Error) string {
	if failed.Message != "" {
		return failed.Message
	}
	what := "authentication"
	if a.done.Load() {
		what = "re-authentication"
	}
	return fmt.Sprintf("Authentication failed during %s due to invalid credentials with SASL mechanism %s", what, a.running.mechanism)
}

// bareMessage answers a message without a request header, which comes after SaslHandshake v0. The
// answer has none either, and there is none after a failure.
func (a *authentication) bareMessage(waiting context.Context, frame *protocol.Frame) (*Pending, error) {
	a.count++
	answer, _, err := a.step(waiting, frame.Bytes())
	var failed *sasl.Error
	if err != nil && !errors.As(err, &failed) {
		return nil, err
	}
	var reply Reply
	if err == nil {
		reply.Frame = append(binary.BigEndian.AppendUint32(nil, uint32(len(answer))), answer...)
	}
	return answered(protocol.RequestHeader{}, frame, a.answer(reply)), nil
}

// step passes a client's message to the conversation. After the last one it returns how long the
// session may last; 0 has no end. A *sasl.Error has ended the connection.
func (a *authentication) step(waiting context.Context, message []byte) (answer []byte, lifetime time.Duration, err error) {
	answer, who, err := a.running.conversation.Step(waiting, message)
	if err == nil && who != nil && a.done.Load() && who.User != a.who.User {
		err = &sasl.Error{User: who.User, Reason: "another principal", Message: fmt.Sprintf(
			"Cannot change principals during re-authentication from User.%s: User.%s", a.who.User, who.User)}
	}
	if err == nil && who != nil && a.running.mechanism == sasl.OAuthBearer && a.config.CheckBearer != nil {
		if refused := a.config.CheckBearer(who.User); refused != nil {
			err = &sasl.Error{User: who.User, Reason: refused.Error(), Message: refused.Error()}
		}
	}
	var lasts context.Context
	if err == nil && who != nil {
		if lasts = a.lifeOf(who); lasts != nil && lasts.Err() != nil { // it ended between two messages
			err = &sasl.Error{User: who.User, Reason: context.Cause(lasts).Error()}
		}
	}
	switch {
	case err != nil:
		if failed := (*sasl.Error)(nil); errors.As(err, &failed) {
			a.fail(a.running.mechanism, err)
			if a.doubts(waiting, a.running.seen, failed.User) {
				timers.Sleep(waiting, a.config.FailureDelay)
				return nil, 0, kafkaerr.ErrIsolated
			}
		}
		return nil, 0, err
	case who == nil:
		return answer, 0, nil
	}
	now := a.config.Now()
	a.expires, a.credentialEnd = who.Expires, who.Expires
	if end := now.Add(a.config.MaxReauth); a.config.MaxReauth > 0 && (a.expires.IsZero() || end.Before(a.expires)) {
		a.expires = end
	}
	if !a.expires.IsZero() {
		lifetime = max(a.expires.Sub(now), time.Millisecond) // 0 would mean that it has no end
	}
	a.who, a.mechanism, a.running = *who, a.running.mechanism, nil
	a.follow(lasts)
	a.done.Store(true)
	return answer, lifetime, nil
}
