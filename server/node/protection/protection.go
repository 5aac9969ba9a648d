// Package protection remembers the cluster settings that a node must know before it opens a port, such as
// secure. It keeps a copy of them in the data directory, because the metadata cannot be read that early.
//
// A protection is on or off. A node runs with it if the node's configuration turns it on, if the node had it
// before and the configuration is silent, or if the cluster has it. The cluster changes a protection only
// when all nodes declare the same (ADR 53).
package protection

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"balsa/server/config"
	"balsa/server/metadata"
)

// on is the value of a protection that has no other. The empty value is off.
const on = "true"

// protection is a setting, with the functions that read and write it as text.
type protection struct {
	name string
	get  func(*config.Config) string
	set  func(*config.Config, string)
}

var protections = []protection{
	flag(metadata.SettingSecure, func(c *config.Config) *bool { return &c.Secure }),
	flag(metadata.SettingAuthorize, func(c *config.Config) *bool { return &c.Authorize }),
	flag(metadata.SettingBackup, func(c *config.Config) *bool { return &c.Backup }),
	flag("console-read-only", func(c *config.Config) *bool { return &c.ConsoleReadOnly }),
	{
		"oauth-issuer",
		func(c *config.Config) string { return c.OAuthIssuer },
		func(c *config.Config, value string) { c.OAuthIssuer = value },
	},
	list("oauth-audience", func(c *config.Config) *[]string { return &c.OAuthAudience }),
	list("oauth-scope", func(c *config.Config) *[]string { return &c.OAuthScope }),
}

func flag(name string, field func(*config.Config) *bool) protection {
	return protection{
		name,
		func(c *config.Config) string { return textOf(*field(c)) },
		func(c *config.Config, value string) { *field(c) = value != "" },
	}
}

func list(name string, field func(*config.Config) *[]string) protection {
	return protection{
		name,
		func(c *config.Config) string { return strings.Join(*field(c), "\n") },
		func(c *config.Config, value string) {
			*field(c) = strings.FieldsFunc(value, func(r rune) bool { return r == '\n' })
		},
	}
}

func textOf(isOn bool) string {
	if isOn {
		return on
	}
	return ""
}

// Is reports whether the setting with this name is a protection.
func Is(name string) bool {
	return slices.ContainsFunc(protections, func(p protection) bool { return p.name == name })
}

// declare returns the protections that a node declares. It had the protections before at its last start.
func declare(c config.Config, before metadata.Settings) metadata.Settings {
	declared := metadata.Settings{}
	for _, p := range protections {
		if c.Sets(p.name) {
			declared[p.name] = p.get(&c)
		} else if value := before[p.name]; value != "" {
			declared[p.name] = value
			p.set(&c, value)
		}
	}
	// A line that the configuration had while it asked for logins is no consent to their loss.
	standing := before.SaysOff(metadata.SettingSecure) && before[metadata.SettingLogin] != ""
	switch {
	case asksForLogin(&c):
		declared[metadata.SettingLogin] = on
	case declared.SaysOff(metadata.SettingSecure) && !standing:
		declared[metadata.SettingLogin] = ""
	case before[metadata.SettingLogin] != "":
		declared[metadata.SettingLogin] = on
	}
	return declared
}

// inEffect returns the protections with which a node runs.
func inEffect(declared, ofCluster metadata.Settings) metadata.Settings {
	values := metadata.Settings{}
	for _, name := range names() {
		if value := cmp.Or(ofCluster[name], declared[name]); value != "" {
			values[name] = value
		}
	}
	return values
}

func names() []string {
	all := []string{metadata.SettingLogin}
	for _, p := range protections {
		all = append(all, p.name)
	}
	return all
}

// only returns the protections among some cluster settings.
func only(settings metadata.Settings) metadata.Settings {
	kept, wanted := maps.Clone(settings), names()
	maps.DeleteFunc(kept, func(name, _ string) bool { return !slices.Contains(wanted, name) })
	return kept
}

// ErrNoLogin means that a node would let everybody in, although its cluster asks for a login.
var ErrNoLogin = errors.New("this cluster asks its clients for a login, but this node's settings do not")

// ErrNoArchive means that a node would not take part in the backup of its cluster.
var ErrNoArchive = errors.New("this cluster keeps a backup, but this node lacks the setting archive. " +
	"Give it the archive of the cluster, or set `backup: false` (--no-backup) to run without one")

const openRemedy = "To open the cluster to everybody, set `secure: false` (--no-secure) on all nodes"

// apply gives a configuration the protections that are in effect.
func apply(c *config.Config, declared, values metadata.Settings) error {
	for _, p := range protections {
		p.set(c, values[p.name])
	}
	if c.Backup && c.ArchiveLocation == "" {
		if !declared.SaysOff(metadata.SettingBackup) {
			return ErrNoArchive
		}
		c.Backup = false
	}
	if values[metadata.SettingLogin] == "" || asksForLogin(c) {
		return nil
	}
	if !declared.SaysOff(metadata.SettingLogin) {
		remedy := openRemedy
		if declared.SaysOff(metadata.SettingSecure) {
			remedy = "To open the cluster to everybody, delete " + fileName + " in the data directory of each node"
		}
		return fmt.Errorf("%w. Start it with the settings of the cluster: secure, sasl-mechanisms, tls-client-auth or "+
			"listeners. %s", ErrNoLogin, remedy)
	}
	// The operator is opening the cluster, but has not reached the last node.
	c.SASLMechanisms = slices.Concat(c.SASLMechanisms, []string{config.SCRAMSHA256, config.SCRAMSHA512})
	if len(c.Listeners) > 0 {
		c.Listeners = c.ClientListeners()
	}
	for i, l := range c.Listeners {
		if !l.Authenticates() && l.TLS() {
			c.Listeners[i].Protocol = config.SASLSSL
		} else if !l.Authenticates() {
			c.Listeners[i].Protocol = config.SASLPlaintext
		}
	}
	return nil
}

// asksForLogin reports whether a node has logins, and a stranger on the network cannot do everything.
func asksForLogin(c *config.Config) bool {
	open := func(l config.Listener) bool { return !l.Authenticates() && !l.IsLoopback() }
	listeners := c.ClientListeners()
	hasLogin := slices.ContainsFunc(listeners, func(l config.Listener) bool { return l.Authenticates() })
	return hasLogin && (c.Secure || c.Authorize || !slices.ContainsFunc(listeners, open))
}
