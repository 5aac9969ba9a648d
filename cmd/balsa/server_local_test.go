package main

import (
	"strings"
	"testing"
)

func TestLocalConfigReadsTheContainersCommand(t *testing.T) {
	t.Setenv("BALSA_ADMIN_LISTEN", ":1")
	file := writeFile(t, "balsa.yaml", "listen: localhost:3")
	for line, want := range map[string]string{
		"/usr/bin/balsa server --in-container":                          ":1 :9092",
		"/usr/bin/balsa server --admin-listen :2 --log-retention-ms -1": ":2 localhost:9092",
		"/sbin/docker-init -- /usr/bin/balsa server --config " + file:   ":1 localhost:3",
		"/usr/bin/balsa server --config /dev/null":                      ":1 localhost:9092",
		"/usr/bin/other server --admin-listen :2":                       ":1 :9092",
	} {
		cfg, err := localConfig(strings.Fields(line))
		if got := cfg.AdminListen + " " + cfg.Listen; err != nil || got != want {
			t.Errorf("%s: %q, want %q; %v", line, got, want, err)
		}
	}
}
