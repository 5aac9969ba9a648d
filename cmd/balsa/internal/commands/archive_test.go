package commands

import (
	"testing"

	"balsa/server/config"
)

func TestArchiveAfterInConfiguration(t *testing.T) {
	cfg := config.Default()
	cfg.DataDir, cfg.ArchiveLocation = t.TempDir(), t.TempDir()
	initial, err := mergeInitial(nil, []string{"BALSA_TOPICS=orders --archive-after 1h"}, cfg)
	if err != nil {
		t.Fatal(err)
	}
	if got := initial.Topics[0].Configs; got["remote.storage.enable"] != "true" || got["local.retention.ms"] != "3600000" {
		t.Errorf("configs %v", got)
	}
}
