package sasl

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
)

// VerifierConfig tells which tokens OAUTHBEARER accepts. The names in comments are Kafka's broker
// configs.
type VerifierConfig struct {
	Keys *KeySet
	// Issuer must be the token's iss (sasl.oauthbearer.expected.issuer). Empty: any.
	Issuer string
	// Audience lists the accepted aud (sasl.oauthbearer.expected.audience). Empty: any.
	Audience []string
	Scope    []string // scopes that a token must have, all of them
	// ScopeClaim is the claim with the scopes (sasl.oauthbearer.scope.claim.name). Default: scope.
	ScopeClaim string
	// PrincipalClaim is the claim with the name of the user (sasl.oauthbearer.sub.claim.name).
	// Default: sub.
	PrincipalClaim string
	// ClockSkew is how much the clocks of the issuer and of the broker may differ
	// (sasl.oauthbearer.clock.skew.seconds).
	ClockSkew time.Duration
	Now       func() time.Time
}

// Verifier checks signed tokens (JWT). It is safe for concurrent use.
type Verifier struct{ config VerifierConfig }

// NewVerifier returns a Verifier.
func NewVerifier(c VerifierConfig) (*Verifier, error) {
	if c.Keys == nil || c.Now == nil {
		return nil, errors.New("OAUTHBEARER: Keys and Now are required")
	}
	if c.ClockSkew < 0 {
		return nil, fmt.Errorf("OAUTHBEARER: clock skew is %v, must not be negative", c.ClockSkew)
	}
	if c.ScopeClaim == "" {
		c.ScopeClaim = "scope"
	}
	if c.PrincipalClaim == "" {
		c.PrincipalClaim = "sub"
	}
	return &Verifier{c}, nil
}

// tokenError is the answer to a token that is refused, in the JSON of RFC 7628.
type tokenError struct {
	Status string `json:"status"`
	Scope  string `json:"scope,omitempty"` // the scopes that a token needs
	reason string
}

func (e *tokenError) Error() string { return e.reason }

func invalidToken(reason string) error { return &tokenError{Status: "invalid_token", reason: reason} }

// algorithms are the accepted signatures. Those with a shared secret are left out: a public key could
// be taken for the secret.
func algorithms() []jose.SignatureAlgorithm {
	return []jose.SignatureAlgorithm{
		jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512, jose.ES256, jose.ES384, jose.ES512, jose.EdDSA,
	}
}

// Verify returns the identity in a token. The error is a *tokenError if the token is refused.
func (v *Verifier) Verify(ctx context.Context, token string) (*Identity, error) {
	signed, err := jwt.ParseSigned(token, algorithms())
	if err != nil {
		return nil, invalidToken("not a signed JWT, or signed with an algorithm that is not accepted")
	}
	var claims jwt.Claims
	var all map[string]any
	if err := v.checkSignature(ctx, signed, &claims, &all); err != nil {
		return nil, err
	}
	now := v.config.Now()
	expected := jwt.Expected{Issuer: v.config.Issuer, AnyAudience: v.config.Audience, Time: now}
	if err := claims.ValidateWithLeeway(expected, v.config.ClockSkew); err != nil {
		return nil, invalidToken(err.Error())
	}
	if claims.Expiry == nil {
		return nil, invalidToken("token has no exp claim")
	}
	if granted := words(all[v.config.ScopeClaim]); !containsAll(granted, v.config.Scope) {
		return nil, &tokenError{
			Status: "insufficient_scope", Scope: strings.Join(v.config.Scope, " "),
			reason: fmt.Sprintf("token has the scopes %q, needs %q", granted, v.config.Scope),
		}
	}
	user, ok := all[v.config.PrincipalClaim].(string)
	if !ok || user == "" {
		return nil, invalidToken("token has no claim " + v.config.PrincipalClaim + " with the name of a user")
	}
	return &Identity{User: user, Expires: claims.Expiry.Time().Add(v.config.ClockSkew)}, nil
}

// checkSignature decodes the claims if one of the keys has signed the token.
func (v *Verifier) checkSignature(ctx context.Context, signed *jwt.JSONWebToken, claims ...any) error {
	header := signed.Headers[0] // ParseSigned accepts only tokens with one signature
	keys, err := v.config.Keys.find(ctx, header.KeyID, header.Algorithm)
	if err != nil {
		return err
	}
	for _, key := range keys {
		if signed.Claims(key.Key, claims...) == nil {
			return nil
		}
	}
	if len(keys) == 0 {
		return invalidToken("token is signed with an unknown key")
	}
	return invalidToken("invalid signature")
}

// words returns the scopes in a claim: a string with spaces, or a list of strings.
func words(claim any) []string {
	switch c := claim.(type) {
	case string:
		return strings.Fields(c)
	case []any:
		var list []string
		for _, item := range c {
			if s, ok := item.(string); ok {
				list = append(list, s)
			}
		}
		return list
	}
	return nil
}

func containsAll(have, want []string) bool {
	return !slices.ContainsFunc(want, func(w string) bool { return !slices.Contains(have, w) })
}
