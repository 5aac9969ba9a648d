package daemon

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"balsa/server/config"
)

// LogUnused names the variables and settings that have no effect on the merged configuration. It logs no
// values, because they can be secret.
func (s *Sources) LogUnused(logger *slog.Logger, c *config.Config) {
	names := func(variables []string) string { return strings.Join(slices.Sorted(slices.Values(variables)), " ") }
	if len(s.fromKafka) > 0 {
		logger.Info("read variables of Kafka's image", "names", names(s.fromKafka))
	}
	if len(s.ignored) > 0 {
		logger.Warn("ignored environment variables that are no settings", "names", names(s.ignored))
	}
	s.logReplacements(logger)
	if s.guessed && c.HasPeers() {
		logger.Warn("a node of a cluster advertises localhost: set BALSA_ADVERTISE to an address that clients reach",
			"advertised", c.Advertised())
	}
	for _, o := range s.overridden {
		logger.Warn("a setting has no effect", "from", o.variable, "reason", o.by+" overrides it")
	}
	if slices.ContainsFunc(s.ignored, func(name string) bool { return strings.HasSuffix(name, "_JAAS_CONFIG") }) {
		logger.Warn("the users of Kafka's JAAS configuration cannot log in: create them, see docs/containers.md")
	}
	for _, name := range append(SettingNames(), Sections()...) {
		strongest, isGiven := s.given(name)
		for _, source := range s.ranked {
			if v, ok := source[name]; ok && overrides(strongest, v, name) {
				logger.Warn("a setting has no effect", "setting", name, "from", v.place,
					"reason", strongest.place+" overrides it")
			}
		}
		if reason := whyUnused(name, c); isGiven && reason != "" && !isDefault(name, c) {
			logger.Warn("a setting has no effect", "setting", name, "from", strongest.place, "reason", reason)
		}
	}
}

// logReplacements names the settings that do the work of ignored variables, unless they are given.
func (s *Sources) logReplacements(logger *slog.Logger) {
	for _, r := range []struct{ part, setting, use string }{
		{"CREATE_TOPICS", "topics", "BALSA_TOPICS='orders --partitions 3; payments'"},
		{"RABBITMQ_", "amqp-listen", "BALSA_AMQP_LISTEN=:5672"},
		{"SERVICES", "sqs-listen", "BALSA_SQS_LISTEN=:4566"},
	} {
		i := slices.IndexFunc(s.ignored, func(name string) bool { return strings.Contains(name, r.part) })
		if _, given := s.given(r.setting); i >= 0 && !given {
			logger.Warn("a variable of another image has a replacement", "name", s.ignored[i], "use", r.use)
		}
	}
}

// overrides reports whether the stronger of two values of a setting changes the weaker.
func overrides(stronger, weaker GivenValue, name string) bool {
	if stronger.place == weaker.place || weaker.Value == "" {
		return false
	}
	c := DefaultConfig()
	if set(&c, name, weaker.Value) != nil { // a section, such as topics
		return true
	}
	before := valueIn(&c, name)
	return set(&c, name, stronger.Value) == nil && valueIn(&c, name) != before
}

func isDefault(name string, c *config.Config) bool {
	defaults := DefaultConfig()
	return valueIn(c, name) == valueIn(&defaults, name)
}

// whyUnused returns why a setting can have no effect in a configuration, or "".
func whyUnused(name string, c *config.Config) string {
	listeners := c.ClientListeners()
	has := func(is func(*config.Listener) bool) bool {
		return slices.ContainsFunc(listeners, func(l config.Listener) bool { return is(&l) })
	}
	is := func(names ...string) bool { return slices.Contains(names, name) }
	switch {
	case is("advertised-listeners"):
		return unusedAdvertised(c)
	case is("listener-security-protocol-map") && len(c.Listeners) == 0:
		return "listeners is not set"
	case is("sasl-mechanisms", "oauth-jwks") && !has((*config.Listener).SASL):
		return "no listener has the protocol SASL_SSL or SASL_PLAINTEXT"
	case strings.HasPrefix(name, "oauth-") && c.OAuthJWKS == "":
		return "oauth-jwks is not set"
	case strings.HasPrefix(name, "tls-") && !has((*config.Listener).TLS):
		return "no listener has the protocol SSL or SASL_SSL"
	case strings.HasPrefix(name, "peer-tls-") && c.PeerTLSMode() == config.PeerTLSOff:
		return "peer-tls is off"
	case is("super-users", "allow-everyone-if-no-acl-found") && !c.Authorize && !c.Secure:
		return "authorize is off, so everybody may do everything"
	case is("sqs-disk-encrypted") && c.SQSListen == "":
		return "sqs-listen is not set"
	}
	return ""
}

func unusedAdvertised(c *config.Config) string {
	advertised, _ := config.ParseListeners(c.AdvertisedListeners)
	listeners := c.ClientListeners()
	for _, a := range advertised {
		switch i := slices.IndexFunc(listeners, func(l config.Listener) bool { return l.Name == a.Name }); {
		case i < 0:
			return fmt.Sprintf("no listener is called %s; add it to listeners", a.Name)
		case listeners[i].Advertise != a.Address:
			return fmt.Sprintf("advertise overrides it for the listener %s", a.Name)
		}
	}
	return ""
}
