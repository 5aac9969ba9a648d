package clusterca

import (
	"bytes"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"time"
)

// Token lets nodes join a cluster until it ends. It is a secret.
//
// It consists of a version (1 byte), the end in seconds since 1970 (4), the SHA-256 of the
// CA's certificate (32) and a MAC over all that (16). The key of the MAC is derived from the
// CA's key. So every node can check a token, and no node has to remember it.
type Token struct{ raw [tokenSize]byte }

const (
	tokenVersion = 1
	tokenPrefix  = "balsa-join-" // people and secret scanners recognise a token by it
	endAt        = 1
	pinAt        = endAt + 4
	macAt        = pinAt + sha256.Size
	tokenSize    = macAt + 16
)

// Token makes a token that ends after a while.
func (a *Authority) Token(now time.Time, lifetime time.Duration) (Token, error) {
	var t Token
	t.raw[0] = tokenVersion
	binary.BigEndian.PutUint32(t.raw[endAt:], uint32(now.Add(lifetime).Unix()))
	pin := a.fingerprint()
	copy(t.raw[pinAt:], pin[:])
	mac, err := a.mac(t)
	copy(t.raw[macAt:], mac)
	return t, err
}

func (a *Authority) mac(t Token) ([]byte, error) {
	private, err := a.key.Bytes()
	if err != nil {
		return nil, fmt.Errorf("join token: %w", err)
	}
	key, err := hkdf.Key(sha256.New, private, nil, "balsa join token", sha256.Size)
	if err != nil {
		return nil, fmt.Errorf("join token: %w", err)
	}
	h := hmac.New(sha256.New, key)
	h.Write(t.raw[:macAt])
	return h.Sum(nil)[:tokenSize-macAt], nil
}

// check returns an error if a token is not the cluster's or has ended.
func (a *Authority) check(t Token, now time.Time) error {
	mac, err := a.mac(t)
	if err != nil {
		return err
	}
	if !hmac.Equal(mac, t.raw[macAt:]) {
		return errors.New("the join token is not from this cluster")
	}
	if now.After(t.Ends()) {
		return fmt.Errorf("the join token ended at %s, and it is %s now", t.Ends().Format(time.RFC3339), now.UTC().Format(time.RFC3339))
	}
	return nil
}

// Ends returns the time at which the token ends.
func (t Token) Ends() time.Time {
	return time.Unix(int64(binary.BigEndian.Uint32(t.raw[endAt:])), 0).UTC()
}

// Of reports whether the token is for the cluster of a CA.
func (t Token) Of(a *Authority) bool {
	pin := a.fingerprint()
	return bytes.Equal(t.raw[pinAt:macAt], pin[:])
}

// Text returns the token as text. There is no String method, so that no log shows a token by accident.
func (t Token) Text() string { return tokenPrefix + base64.RawURLEncoding.EncodeToString(t.raw[:]) }

// Format implements fmt.Formatter.
func (Token) Format(f fmt.State, _ rune) { _, _ = f.Write([]byte("(join token)")) }

// ParseToken reads the text of a token.
func ParseToken(text string) (Token, error) {
	var t Token
	encoded, ok := strings.CutPrefix(strings.TrimSpace(text), tokenPrefix)
	raw, err := base64.RawURLEncoding.DecodeString(encoded)
	switch {
	case !ok:
		return t, fmt.Errorf("a join token begins with %s", tokenPrefix)
	case err != nil || len(raw) != tokenSize:
		return t, fmt.Errorf("the join token has %d characters, not %d: was all of it copied?",
			len(strings.TrimSpace(text)), len(tokenPrefix)+base64.RawURLEncoding.EncodedLen(tokenSize))
	case raw[0] != tokenVersion:
		return t, fmt.Errorf("the join token has version %d, which this release does not know", raw[0])
	}
	copy(t.raw[:], raw)
	return t, nil
}
