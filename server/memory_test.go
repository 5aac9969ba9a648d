package server

import (
	"log/slog"
	"strings"
	"testing"

	"balsa/server/config"
)

func TestFitToMemory(t *testing.T) {
	const mib = 1 << 20
	for name, test := range map[string]struct {
		memory                      int64
		set                         func(*config.Config)
		request, queued, compaction int64 // MiB
		warns                       bool
	}{
		"unknown":   {0, func(*config.Config) {}, 100, 512, 128, false},
		"large":     {64 << 30, func(*config.Config) {}, 100, 512, 128, false},
		"medium":    {1600 * mib, func(*config.Config) {}, 100, 200, 128, false},
		"small":     {96 * mib, func(*config.Config) {}, 24, 24, 12, false},
		"set":       {96 * mib, func(c *config.Config) { c.CleanerBuffer = 32 * mib }, 24, 24, 32, false},
		"too large": {96 * mib, func(c *config.Config) { c.QueuedMaxBytes = 200 * mib }, 24, 200, 12, true},
		"messages":  {96 * mib, func(c *config.Config) { c.MaxMessageBytes = 30 * mib }, 31, 31, 12, false},
	} {
		var said strings.Builder
		c := config.Default()
		test.set(&c)
		fitToMemory(&c, test.memory, slog.New(slog.NewTextHandler(&said, nil)))
		if int64(c.MaxRequestBytes) != test.request*mib || c.QueuedMaxBytes != test.queued*mib ||
			c.CleanerBuffer != test.compaction*mib || strings.Contains(said.String(), "WARN") != test.warns {
			t.Errorf("%s: %d, %d and %d MiB\n%s",
				name, c.MaxRequestBytes/mib, c.QueuedMaxBytes/mib, c.CleanerBuffer/mib, said.String())
		}
	}
}
