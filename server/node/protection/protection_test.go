package protection

import (
	"errors"
	"path/filepath"
	"testing"
	"time"

	"balsa/log/vfs"
	"balsa/protocol/acl"
	"balsa/raft"
	"balsa/server/auth/clusterca"
	"balsa/server/config"
	"balsa/server/metadata"
	"balsa/server/platform"
)

// machine is a data directory, and the metadata that its node sees.
type machine struct {
	*testing.T
	fs    *vfs.Mem
	image *metadata.Image
}

func newMachine(t *testing.T, ofCluster metadata.Settings) *machine {
	m := &machine{t, vfs.NewMem(), metadata.NewImage()}
	m.image.Settings[raft.NoNode] = ofCluster
	if err := m.fs.MkdirAll(config.Default().DataDir); err != nil {
		t.Fatal(err)
	}
	return m
}

// start returns the configuration with which the node serves, after it has started again if it had to.
func (m *machine) start(change func(*config.Config)) (config.Config, error) {
	for range 2 {
		c := config.Default()
		if c.Listen, c.Advertise = ":9092", "node:9092"; change != nil {
			change(&c)
		}
		n, err := Open(m.fs, &c)
		if err == nil {
			err = n.Start(m.image)
		}
		if !errors.Is(err, ErrChanged) {
			return c, err
		}
	}
	m.Fatal("the node starts again and again")
	return config.Config{}, nil
}

func (m *machine) want(change func(*config.Config), holds func(*config.Config) bool) {
	m.Helper()
	if c, err := m.start(change); err != nil || !holds(&c) {
		m.Errorf("%v: %+v", err, c.Security)
	}
}

func secure(c *config.Config)    { c.Secure = true }
func notSecure(c *config.Config) { c.Explicit = []string{"secure"} }
func scram(c *config.Config)     { c.SASLMechanisms = []string{config.SCRAMSHA256} }

func isSecure(c *config.Config) bool { return c.Secure }
func isOpen(c *config.Config) bool   { return !c.Secure && !c.Authorize && !asksForLogin(c) }

func TestNodeKeepsWhatItDoesNotSet(t *testing.T) {
	m := newMachine(t, nil)
	m.want(func(c *config.Config) {
		c.Secure, c.OAuthIssuer, c.OAuthAudience, c.Backup, c.ArchiveLocation = true, "i", []string{"a", "b"}, true, "x"
	}, isSecure)
	m.want(func(c *config.Config) { c.ArchiveLocation = "x" }, func(c *config.Config) bool {
		return c.Secure && c.OAuthIssuer == "i" && len(c.OAuthAudience) == 2 && c.Backup
	})
	if _, err := m.start(nil); !errors.Is(err, ErrNoArchive) {
		t.Errorf("without the archive: %v", err)
	}
	m.want(func(c *config.Config) { c.Explicit = []string{"secure", "backup"} }, isOpen) // the cluster never had them
	m.want(nil, isOpen)
}

func TestOneNodeCannotOpenItsCluster(t *testing.T) {
	m := newMachine(t, metadata.Settings{"secure": on, "login": on})
	m.want(nil, isSecure) // it joins
	m.want(notSecure, isSecure)
	m.image.Settings[raft.NoNode] = metadata.Settings{"secure": "", "login": ""}
	m.want(notSecure, isOpen)
}

func TestLostLogin(t *testing.T) {
	listeners := func(text string) func(*config.Config) {
		return func(c *config.Config) { c.Listeners, _ = config.ParseListeners(text) }
	}
	m := newMachine(t, metadata.Settings{"login": on})
	m.want(scram, asksForLogin)
	m.want(listeners("SASL_PLAINTEXT://:1 PLAINTEXT://localhost:2"), asksForLogin)
	open := []func(*config.Config){
		func(*config.Config) {}, listeners("PLAINTEXT://localhost:2"), listeners("SASL_PLAINTEXT://:1 SSL://:2"),
	}
	for _, change := range open {
		if _, err := m.start(change); !errors.Is(err, ErrNoLogin) {
			t.Errorf("got %v, want ErrNoLogin", err)
		}
	}
	for _, change := range open { // until the other nodes agree
		m.want(func(c *config.Config) { change(c); notSecure(c) }, asksForLogin)
	}
}

func TestLostTLS(t *testing.T) {
	for setting, lose := range map[string]func(*config.Config){
		"tls-cert":        func(c *config.Config) { c.TLSCert = "" },
		"tls-client-auth": func(c *config.Config) { c.TLSClientAuth = config.ClientAuthNone },
	} {
		full := func(c *config.Config) {
			scram(c)
			if c.TLSCert = "cert.pem"; setting == "tls-client-auth" {
				c.Listeners, _ = config.ParseListeners("SASL_SSL://:1")
				c.TLSClientAuth = config.ClientAuthRequired
			}
		}
		lost := func(c *config.Config) { full(c); lose(c) }
		m := newMachine(t, nil)
		m.want(full, asksForLogin)
		if _, err := m.start(lost); !errors.Is(err, ErrLostTLS) {
			t.Errorf("without %s: got %v, want ErrLostTLS", setting, err)
		}
		m.want(func(c *config.Config) { lost(c); c.Explicit = []string{setting} }, asksForLogin)
		m.want(lost, asksForLogin)
	}
}

// A line "secure: false" may have stood in the file for years, so it is no consent to losing TLS.
func TestLostTLSBesideSecureFalse(t *testing.T) {
	lost := func(c *config.Config) { notSecure(c); scram(c) }
	m := newMachine(t, nil)
	m.want(func(c *config.Config) { lost(c); c.TLSCert = "cert.pem" }, asksForLogin)
	if _, err := m.start(lost); !errors.Is(err, ErrLostTLS) {
		t.Errorf("got %v, want ErrLostTLS", err)
	}

	m = newMachine(t, nil) // here the line is news, and ends the certificates that came with secure
	m.want(secure, isSecure)
	m.want(lost, asksForLogin)
}

func TestDataOfAnEarlierRelease(t *testing.T) {
	for name, fill := range map[string]func(*metadata.Image){
		"users": func(img *metadata.Image) { img.SCRAM["u"] = nil },
		"ACLs":  func(img *metadata.Image) { img.ACLs = img.ACLs.With(acl.Binding{Name: "n", Host: "*"}) },
	} {
		for _, said := range []struct {
			change func(*config.Config)
			holds  func(*config.Config) bool
		}{{secure, isSecure}, {notSecure, isOpen}} {
			m := newMachine(t, nil)
			fill(m.image)
			for range 2 {
				if _, err := m.start(nil); !errors.Is(err, ErrUndecided) {
					t.Errorf("with %s: got %v, want ErrUndecided", name, err)
				}
			}
			m.want(said.change, said.holds)
			m.want(nil, said.holds)
		}
	}
}

func TestRestoredNodeStartsSecure(t *testing.T) {
	m, c := newMachine(t, metadata.Settings{"secure": on, "login": on}), config.Default()
	if err := Restore(m.fs, &c, m.image); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(m.fs, &c); err != nil || !c.Secure {
		t.Errorf("%v: secure is %v", err, c.Secure)
	}
}

func TestSettingsOfARestoreHoldAtTheFirstStart(t *testing.T) {
	m, c := newMachine(t, nil), config.Default()
	m.image.Features[metadata.FeatureRelease] = metadata.ReleaseLevel
	c.RetentionMs, c.Secure = -1, true
	if err := Restore(m.fs, &c, m.image); err != nil {
		t.Fatal(err)
	}
	m.want(nil, func(c *config.Config) bool { return c.RetentionMs == -1 && c.Secure })
}

func TestMistakenJoinLeavesNoTrace(t *testing.T) {
	m, c := newMachine(t, nil), config.Default()
	n, err := Open(m.fs, &c)
	if err == nil {
		err = n.Join(metadata.Settings{"login": on})
	}
	if !errors.Is(err, ErrNoLogin) {
		t.Errorf("got %v, want ErrNoLogin", err)
	}
	m.want(nil, isOpen)
}

func TestStandingLineIsNoConsent(t *testing.T) {
	m := newMachine(t, metadata.Settings{"secure": "", "login": on})
	m.want(func(c *config.Config) { scram(c); notSecure(c) }, asksForLogin)
	if _, err := m.start(notSecure); !errors.Is(err, ErrNoLogin) {
		t.Errorf("got %v, want ErrNoLogin", err)
	}
}

func TestOneNodeCannotWidenTheAudience(t *testing.T) {
	m := newMachine(t, metadata.Settings{"oauth-audience": "a"})
	m.want(func(c *config.Config) { c.OAuthAudience = []string{"a", "b"} },
		func(c *config.Config) bool { return len(c.OAuthAudience) == 1 })
}

// The node goes back to the last release, becomes secure there, and is upgraded again.
func TestDirectoryThatWasSecuredMeanwhile(t *testing.T) {
	m := newMachine(t, nil)
	m.want(nil, isOpen)
	ca := clusterca.In(config.Default().DataDir).CAFile()
	if err := errors.Join(m.fs.MkdirAll(filepath.Dir(ca)), platform.ReplaceFile(m.fs, ca, nil)); err != nil {
		t.Fatal(err)
	}
	m.want(nil, isSecure)
}

func TestNodeRemembersUntilItsClusterDoes(t *testing.T) {
	m, c := newMachine(t, nil), config.Default()
	c.RetentionMs, c.OffsetsRetention, c.TopicDefaults = -1, time.Hour, []string{"log.cleanup.policy=compact"}
	if err := Restore(m.fs, &c, m.image); err != nil {
		t.Fatal(err)
	}
	keeps := func(c *config.Config) bool {
		return c.RetentionMs == -1 && c.OffsetsRetention == time.Hour && len(c.TopicDefaults) == 1
	}
	m.want(nil, keeps)
	m.image.Features[metadata.FeatureRelease] = metadata.ReleaseLevel
	m.want(nil, keeps) // it declares them
	m.want(nil, func(c *config.Config) bool { return !c.Sets("log-retention-ms") })
}
