package config

import (
	"strings"
	"testing"
)

func TestPeerPortOfGuardedNodeNeedsPeerTLS(t *testing.T) {
	guards := map[string]func(*Config){
		"ACLs": func(c *Config) { c.Authorize = true },
		"SASL": func(c *Config) { c.SASLMechanisms = []string{SCRAMSHA512} },
		"mTLS": func(c *Config) { c.TLSCert, c.TLSKey, c.TLSClientCA, c.TLSClientAuth = "a", "b", "c", "required" },
		"one of two listeners": func(c *Config) {
			c.Listeners, _ = ParseListeners("PLAINTEXT://localhost:1 SASL_PLAINTEXT://a:2")
		},
	}
	ports := map[string]func(*Config){
		"peer-listen": func(c *Config) { c.PeerListen = "127.0.0.1:7000" },
		"join":        func(c *Config) { c.Join = "a:7000" },
		"peers":       func(c *Config) { c.Peers, _ = ParsePeers("1@a:7000,2@b:7000") },
	}
	validate := func(changes ...func(*Config)) error {
		c := Default()
		for _, change := range changes {
			change(&c)
		}
		return c.CheckPeerPort()
	}
	off, secure := func(c *Config) { c.PeerTLS = PeerTLSOff }, func(c *Config) { c.Secure = true }
	for guardName, guard := range guards {
		for portName, port := range ports {
			if err := validate(guard, port); err == nil || !strings.Contains(err.Error(), "peer-tls: must be set") {
				t.Errorf("%s with %s: %v", guardName, portName, err)
			}
			for i, fine := range [][]func(*Config){{guard}, {port}, {guard, port, off}, {guard, port, secure}} {
				if err := validate(fine...); err != nil {
					t.Errorf("%s with %s, variant %d: %v", guardName, portName, i, err)
				}
			}
		}
	}
}
