package handler

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/server/auth/sasl"
)

// saslHandshake answers SaslHandshake of a client that is authenticated already, or that need not
// be. As in Kafka, ILLEGAL_SASL_STATE and an empty list of mechanisms tell it that it is configured
// for the wrong security protocol.
func (b *Broker) saslHandshake(_ context.Context, _ *Request, req *kmsg.SASLHandshakeRequest) kmsg.Response {
	resp := newResponse[*kmsg.SASLHandshakeResponse](req)
	resp.ErrorCode = kerr.IllegalSaslState.Code
	return resp
}

// handshake answers SaslHandshake: the client chooses a mechanism.
func (a *authentication) handshake(req *kmsg.SASLHandshakeRequest) kmsg.Response {
	resp := newResponse[*kmsg.SASLHandshakeResponse](req)
	resp.SupportedMechanisms = a.client.Mechanisms
	var conversation sasl.Conversation
	if slices.Contains(a.client.Mechanisms, req.Mechanism) {
		conversation = a.config.Server.Begin(req.Mechanism)
	}
	if conversation == nil {
		resp.ErrorCode = kerr.UnsupportedSaslMechanism.Code
		a.fail(req.Mechanism, errors.New("the listener does not offer this mechanism"))
		return resp
	}
	if a.done.Load() && req.Mechanism != a.mechanism {
		conversation = wrongMechanism(fmt.Sprintf("SASL mechanism '%s' requested by client is not supported for re-authentication of mechanism '%s'",
			req.Mechanism, a.mechanism))
	}
	a.running = &saslAttempt{
		mechanism: req.Mechanism, conversation: conversation, bare: req.Version == 0,
		seen: credentialsIn(a.metadata.Image()),
	}
	return resp
}

// wrongMechanism is a conversation that fails with this message, because another mechanism was
// expected. SaslHandshake has no field for a message.
type wrongMechanism string

// Step implements sasl.Conversation.
func (r wrongMechanism) Step(context.Context, []byte) ([]byte, *sasl.Identity, error) {
	return nil, nil, &sasl.Error{Message: string(r), Reason: string(r)}
}
