package protection

import (
	"errors"
	"fmt"
	"slices"

	"balsa/server/config"
)

// Certificates differ between nodes, so the cluster does not remember them. But a node remembers that its
// logins have had TLS.

// tlsSetting is a setting whose loss sends passwords in clear, or stops asking for a certificate.
type tlsSetting struct {
	name, off string
	isOn      func(config.Listener) bool
}

const certSetting = "tls-cert"

var tlsSettings = []tlsSetting{
	{certSetting, `""`, func(l config.Listener) bool { return l.TLS() }},
	{"tls-client-auth", config.ClientAuthNone, func(l config.Listener) bool {
		return l.ClientAuth == config.ClientAuthRequired
	}},
}

// IsTLS reports whether a node remembers that it has had the setting with this name.
func IsTLS(name string) bool {
	return slices.ContainsFunc(tlsSettings, func(s tlsSetting) bool { return s.name == name })
}

// ErrLostTLS means that a node has lost a setting that protected its logins.
var ErrLostTLS = errors.New("this node's logins would be less protected than at its last start")

// checkTLS returns the tlsSettings that are on, or ErrLostTLS if one of those before is now absent.
func checkTLS(c *config.Config, before []string) (now []string, err error) {
	for _, s := range tlsSettings {
		switch {
		case !c.HasLogins():
		case c.Secure && s.name == certSetting: // the cluster remembers secure, which has its own certificates
		case slices.ContainsFunc(c.ClientListeners(), s.isOn):
			now = append(now, s.name)
		case slices.Contains(before, s.name) && !c.Sets(s.name):
			return nil, fmt.Errorf("%w: it has had %s. Set that again, or start it once with --%[2]s %s",
				ErrLostTLS, s.name, s.off)
		}
	}
	return now, nil
}
