package server

import (
	"crypto/sha256"
	"slices"
	"time"

	"balsa/server/auth/sasl"
	"balsa/server/config"
	"balsa/server/kafka/handler"
)

// keysRefresh is how often the keys of the tokens' issuer are read again, as in Kafka
// (sasl.oauthbearer.jwks.endpoint.refresh.ms).
const keysRefresh = time.Hour

// authentication returns the settings of SASL; nil if no listener has it.
func (s *Server) authentication() (*handler.SASL, error) {
	if !slices.ContainsFunc(s.config.ClientListeners(), func(l config.Listener) bool { return l.SASL() }) {
		return nil, nil
	}
	verifier, err := s.tokenVerifier()
	if err != nil {
		return nil, err
	}
	server, err := s.newSASL(verifier)
	if err != nil {
		return nil, err
	}
	return &handler.SASL{
		Server:       server,
		MaxReauth:    s.config.ConnectionsMaxReauth,
		FailureDelay: handler.DefaultFailureDelay,
		MaxReceive:   handler.DefaultMaxReceive,
		Now:          time.Now,
		Audit:        s.newAudit(),
		Logins:       s.guard.logins,
		CheckBearer:  s.security.CheckExternal,
	}, nil
}

// newSASL returns a server for the users in the metadata. Without a verifier it takes no tokens.
func (s *Server) newSASL(verifier *sasl.Verifier) (*sasl.Server, error) {
	return sasl.New(sasl.Config{
		Users: handler.NewUsers(s.leaders, time.Now), OAuth: verifier, Now: time.Now,
		// Clients that are not authenticated do not know the id of the cluster.
		Secret: func() []byte {
			key := sha256.Sum256([]byte("salts of unknown users " + s.machine.Image().ClusterID))
			return key[:]
		},
	})
}

// tokenVerifier returns the verifier of OAUTHBEARER tokens; nil if none is configured.
func (s *Server) tokenVerifier() (*sasl.Verifier, error) {
	if s.config.OAuthJWKS == "" {
		return nil, nil
	}
	keys, err := sasl.NewKeySet(sasl.KeySetConfig{
		Source: s.config.OAuthJWKS, Refresh: keysRefresh, Now: time.Now,
		Failed: func(err error) { s.logger.Warn("cannot verify tokens with new keys", "err", err) },
	})
	if err != nil {
		return nil, err
	}
	return sasl.NewVerifier(sasl.VerifierConfig{
		Keys:           keys,
		Issuer:         s.config.OAuthIssuer,
		Audience:       s.config.OAuthAudience,
		Scope:          s.config.OAuthScope,
		ScopeClaim:     s.config.OAuthScopeClaim,
		PrincipalClaim: s.config.OAuthSubjectClaim,
		ClockSkew:      s.config.OAuthClockSkew,
		Now:            time.Now,
	})
}
