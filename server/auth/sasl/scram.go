package sasl

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"time"
)

// scramExchange is SCRAM-SHA-256 or SCRAM-SHA-512 (RFC 5802), with the password of a user or with a
// delegation token (KIP-48).
//
// SCRAM is implemented here because the libraries for it refuse two kinds of clients that other
// brokers accept:
//
//   - librdkafka before 2.6.1 repeats its own nonce in the last message. Many distributions have a
//     kcat with such a librdkafka.
//   - franz-go with an authorization id confirms a header without that id.
type scramExchange struct {
	server    *Server
	mechanism string

	// After the client's first message:
	first      scramFirst
	nonce      string // of the client and the server together
	signed     string // the first two messages, which the proof signs
	credential Credential
	who        Identity
	unknown    string // why no password matches; empty for a known user
}

// scramFirst is the first message of a client: HEADER,n=USER,r=NONCE,EXTENSIONS.
type scramFirst struct {
	header string // n,a=AUTHORIZATION ID, where the last comma always stands
	bare   string // the rest
	authz  string
	user   string
	nonce  string
	token  bool // the user is the id of a delegation token
}

// Step implements Conversation.
func (c *scramExchange) Step(_ context.Context, message []byte) ([]byte, *Identity, error) {
	if c.signed == "" {
		answer, err := c.begin(string(message))
		return []byte(answer), nil, err
	}
	answer, err := c.verify(string(message))
	switch {
	case c.unknown != "":
		return nil, nil, &Error{Reason: c.unknown, User: c.first.user}
	case err != nil:
		return nil, nil, &Error{Reason: err.Error(), User: c.first.user}
	}
	return []byte(answer), &c.who, nil
}

// otherAuthorization is Kafka's message.
const otherAuthorization = "Authentication failed: Client requested an authorization id that is different from username"

// begin answers the first message with salt and iterations. They do not tell whether the user exists.
func (c *scramExchange) begin(message string) (string, error) {
	var err error
	if c.first, err = parseFirst(message); err != nil {
		return "", &Error{Reason: err.Error()}
	}
	if c.first.authz != "" && c.first.authz != c.first.user {
		return "", &Error{Message: otherAuthorization, Reason: otherAuthorization, User: c.first.user}
	}
	c.lookUp()
	c.nonce = c.first.nonce + rand.Text()
	answer := fmt.Sprintf("r=%s,s=%s,i=%d", c.nonce, base64.StdEncoding.EncodeToString(c.credential.Salt), c.credential.Iterations)
	c.signed = c.first.bare + "," + answer
	return answer, nil
}

// parseFirst parses a client's first message. Errors do not contain it.
func parseFirst(message string) (scramFirst, error) {
	fields := strings.Split(message, ",")
	if len(fields) < 4 {
		return scramFirst{}, errors.New("invalid first message of SCRAM")
	}
	f := scramFirst{header: fields[0] + "," + fields[1] + ","}
	f.bare = strings.TrimPrefix(message, f.header)
	user, hasUser := strings.CutPrefix(fields[2], "n=")
	nonce, hasNonce := strings.CutPrefix(fields[3], "r=")
	authz, hasAuthz := strings.CutPrefix(fields[1], "a=")
	var validUser, validAuthz bool
	f.user, validUser = saslName(user)
	f.authz, validAuthz = saslName(authz)
	f.nonce = nonce
	switch {
	case strings.HasPrefix(fields[0], "p="):
		return f, errors.New("the client demands channel binding, which is not supported")
	case fields[0] != "n" && fields[0] != "y", !hasUser || !validUser, !hasNonce || nonce == "", fields[1] != "" && (!hasAuthz || !validAuthz):
		return f, errors.New("invalid first message of SCRAM")
	}
	for _, extension := range fields[4:] {
		if name, value, _ := strings.Cut(extension, "="); name == "tokenauth" { // Kafka's
			f.token = strings.EqualFold(value, "true")
		}
	}
	return f, nil
}

// saslName decodes a name, in which =2C is a comma and =3D is an equals sign.
func saslName(s string) (name string, valid bool) {
	rest := strings.NewReplacer("=2C", "", "=3D", "").Replace(s)
	return strings.NewReplacer("=2C", ",", "=3D", "=").Replace(s), !strings.Contains(rest, "=")
}

// verify checks the client's last message, c=HEADER,r=NONCE,p=PROOF, and returns the server's proof.
func (c *scramExchange) verify(message string) (string, error) {
	at := strings.LastIndex(message, ",p=")
	fields := strings.Split(message[:max(at, 0)], ",")
	if at < 0 || len(fields) < 2 {
		return "", errors.New("invalid last message of SCRAM")
	}
	header, nonce := strings.TrimPrefix(fields[0], "c="), strings.TrimPrefix(fields[1], "r=")
	if header != base64.StdEncoding.EncodeToString([]byte(c.first.header)) && header != base64.StdEncoding.EncodeToString([]byte("n,,")) {
		return "", errors.New("the client's last message of SCRAM confirms another header than it has sent")
	}
	if nonce != c.nonce && nonce != c.first.nonce+c.nonce {
		return "", errors.New("the client's last message of SCRAM has another nonce")
	}
	proof, err := base64.StdEncoding.DecodeString(message[at+len(",p="):])
	h := hashOf(c.mechanism)
	if err != nil || len(proof) != h().Size() {
		return "", errors.New("invalid proof in the last message of SCRAM")
	}
	signed := []byte(c.signed + "," + message[:at])
	clientKey := make([]byte, len(proof))
	subtle.XORBytes(clientKey, proof, hmacOf(h, c.credential.StoredKey, signed))
	digest := h()
	digest.Write(clientKey)
	if !hmac.Equal(digest.Sum(nil), c.credential.StoredKey) {
		return "", errors.New("wrong password")
	}
	return "v=" + base64.StdEncoding.EncodeToString(hmacOf(h, c.credential.ServerKey, signed)), nil
}

// lookUp finds the credential for the name in the client's first message.
func (c *scramExchange) lookUp() {
	users, name := c.server.config.Users, c.first.user
	if c.first.token {
		token, known := users.Token(name, c.mechanism)
		c.who, c.credential = Identity{User: token.Owner, Token: true, TokenID: name, Expires: token.Expires}, token.Credential
		switch {
		case !known:
			c.unknown = "unknown delegation token"
		case expired(token.Expires, c.server.config.Now()):
			c.unknown = "expired delegation token"
		}
	} else {
		credential, known := users.Credential(name, c.mechanism)
		c.who, c.credential = Identity{User: name}, credential
		if !known {
			c.unknown = "user has no credential for " + c.mechanism
		}
	}
	if c.unknown != "" {
		c.credential = c.server.decoy(name, c.mechanism)
	}
}

func expired(end, now time.Time) bool { return !end.IsZero() && !now.Before(end) }
