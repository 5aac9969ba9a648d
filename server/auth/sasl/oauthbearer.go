package sasl

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"strings"

	"balsa/internal/jsonform"
)

// separator is kvsep of RFC 7628. It also is the client's whole answer to an error.
const separator = "\x01"

// oauthExchange is OAUTHBEARER (RFC 7628). If the token is refused, the client is told why in JSON and
// answers with a separator. Only then the authentication fails.
type oauthExchange struct {
	verifier *Verifier
	refused  *Error // was sent to the client; nil at the beginning
}

// Step implements Conversation.
func (c *oauthExchange) Step(ctx context.Context, message []byte) ([]byte, *Identity, error) {
	if c.refused != nil {
		return nil, nil, c.refused
	}
	authz, token, err := parseBearer(string(message))
	if err != nil {
		return nil, nil, &Error{Reason: err.Error()}
	}
	who, err := c.verifier.Verify(ctx, token)
	if err != nil {
		var refusal *tokenError
		if !errors.As(err, &refusal) {
			return nil, nil, err
		}
		answer, err := json.Marshal(refusal, jsonform.Stable)
		if err != nil {
			return nil, nil, fmt.Errorf("encode the answer to an invalid token: %w", err)
		}
		c.refused = &Error{Message: string(answer), Reason: refusal.reason}
		return answer, nil, nil
	}
	if authz != "" && authz != who.User {
		return nil, nil, &Error{
			Message: "Authentication failed: Client requested an authorization id that is different from the token's principal name",
			Reason:  "authorization id is not the token's principal", User: who.User,
		}
	}
	return []byte{}, who, nil
}

// parseBearer returns the authorization id and the token of a client's first message:
//
//	n,a=ID,^Aauth=Bearer TOKEN^Ahost=HOST^Aport=PORT^A^A
//
// The authorization id, host, port and further pairs are optional. Errors do not contain the message.
func parseBearer(message string) (authz, token string, err error) {
	header, pairs, found := strings.Cut(message, separator)
	fields := strings.Split(header, ",")
	if !found || len(fields) != 3 || fields[0] != "n" && fields[0] != "y" || fields[2] != "" {
		return "", "", errors.New("invalid first message of OAUTHBEARER")
	}
	if fields[1] != "" {
		var ok bool
		if authz, ok = strings.CutPrefix(fields[1], "a="); !ok {
			return "", "", errors.New("invalid authorization id in the first message of OAUTHBEARER")
		}
		authz = strings.NewReplacer("=2C", ",", "=3D", "=").Replace(authz)
	}
	for pair := range strings.SplitSeq(pairs, separator) {
		name, value, _ := strings.Cut(pair, "=")
		if name != "auth" {
			continue
		}
		scheme, credentials, _ := strings.Cut(value, " ")
		if !strings.EqualFold(scheme, "bearer") {
			return "", "", errors.New("the first message of OAUTHBEARER has no bearer token")
		}
		return authz, strings.TrimSpace(credentials), nil
	}
	return "", "", errors.New("the first message of OAUTHBEARER has no bearer token")
}
