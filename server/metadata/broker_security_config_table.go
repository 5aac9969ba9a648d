package metadata

import (
	"net/url"
	"strconv"
	"strings"

	"balsa/server/config"
)

// securityConfigs returns the static broker configs about listeners, authentication and
// authorisation. None of them is secret: certificates and keys are in files, and passwords in the
// metadata.
func securityConfigs() []staticConfig {
	return []staticConfig{
		{"advertised.listeners", typeString, func(c *config.Config) string {
			return ofListeners(c, func(l *config.Listener) string { return l.Name + "://" + l.Advertise })
		}, "The addresses that clients connect to."},
		{"allow.everyone.if.no.acl.found", typeBool, func(c *config.Config) string { return strconv.FormatBool(c.AllowIfNoACL) }, "Whether everybody may use what no ACL is about."},
		{"authorizer.class.name", typeString, func(c *config.Config) string {
			if c.Authorize {
				return "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
			}
			return ""
		}, "Set if ACLs are enforced, by the rules of Kafka's authorizer."},
		{"connections.max.reauth.ms", typeLong, func(c *config.Config) string { return millis(c.ConnectionsMaxReauth) }, "The time in ms after which a client must authenticate again; 0: never."},
		{"delegation.token.expiry.time.ms", typeLong, func(c *config.Config) string { return millis(c.TokenExpiry) }, "The time in ms after which a delegation token ends, unless it is renewed."},
		{"delegation.token.max.lifetime.ms", typeLong, func(c *config.Config) string { return millis(c.TokenMaxLifetime) }, "The longest time in ms for which a delegation token can be renewed."},
		{"listener.security.protocol.map", typeString, func(c *config.Config) string {
			return ofListeners(c, func(l *config.Listener) string { return l.Name + ":" + l.Protocol })
		}, "The protocol of each listener."},
		{"listeners", typeString, func(c *config.Config) string {
			return ofListeners(c, func(l *config.Listener) string { return l.Name + "://" + l.Address })
		}, "The addresses on which the broker listens for clients."},
		{"sasl.enabled.mechanisms", typeList, func(c *config.Config) string { return strings.Join(c.SASLMechanisms, ",") }, "The mechanisms of listeners that name none. Empty: all that suit the listener."},
		{"sasl.oauthbearer.clock.skew.seconds", typeInt, func(c *config.Config) string { return number(int64(c.OAuthClockSkew.Seconds())) }, "How much, in seconds, the clocks of token issuer and broker may differ."},
		{"sasl.oauthbearer.expected.audience", typeList, func(c *config.Config) string { return strings.Join(c.OAuthAudience, ",") }, "The audiences of which a token must name one."},
		{"sasl.oauthbearer.expected.issuer", typeString, func(c *config.Config) string { return c.OAuthIssuer }, "The issuer that a token must name."},
		{"sasl.oauthbearer.jwks.endpoint.url", typeString, func(c *config.Config) string { return withoutPassword(c.OAuthJWKS) }, "Where the keys of the token issuer are."},
		{"sasl.oauthbearer.scope.claim.name", typeString, func(c *config.Config) string { return c.OAuthScopeClaim }, "The claim with the scopes of a token."},
		{"sasl.oauthbearer.sub.claim.name", typeString, func(c *config.Config) string { return c.OAuthSubjectClaim }, "The claim with the user of a token."},
		{"ssl.client.auth", typeString, func(c *config.Config) string { return c.TLSClientAuth }, "Whether clients show a certificate: none, requested or required."},
		{"ssl.enabled.protocols", typeList, func(*config.Config) string { return "TLSv1.2,TLSv1.3" }, "The versions of TLS."},
		{"ssl.keystore.location", typeString, func(c *config.Config) string { return c.TLSCert }, "The file with the broker's certificate. It is read again when it changes."},
		{"ssl.keystore.type", typeString, func(*config.Config) string { return "PEM" }, "The format of the files."},
		{"ssl.principal.mapping.rules", typeString, func(c *config.Config) string { return c.TLSPrincipalMapping }, "How a user's name is made of the subject of a certificate."},
		{
			"ssl.truststore.location", typeString, func(c *config.Config) string { return c.TLSClientCA },
			"File with the CAs of client certificates. It is reloaded when it changes.",
		},
		{"ssl.truststore.type", typeString, func(*config.Config) string { return "PEM" }, "The format of the files."},
		{"super.users", typeString, func(c *config.Config) string { return strings.Join(c.SuperUsers, ";") }, "The users who may do everything."},
	}
}

// ofListeners joins what text returns for each listener for clients.
func ofListeners(c *config.Config, text func(*config.Listener) string) string {
	listeners := c.ClientListeners()
	texts := make([]string, len(listeners))
	for i := range listeners {
		texts[i] = text(&listeners[i])
	}
	return strings.Join(texts, ",")
}

// withoutPassword hides the password that an address may have.
func withoutPassword(address string) string {
	u, err := url.Parse(address)
	if err != nil || u.User == nil {
		return address
	}
	return u.Redacted()
}
