package server

import (
	"log/slog"
	"os"
	"testing"
	"time"

	"balsa/server/config"
)

func TestRefusedSettingOfGroupsStoresNothing(t *testing.T) {
	c := config.Default()
	c.DataDir, c.Listen, c.OffsetsRetention = t.TempDir(), "127.0.0.1:0", 30*time.Second
	if _, err := New(c, slog.New(slog.DiscardHandler)); err == nil {
		t.Fatal("the setting was accepted")
	}
	if files, err := os.ReadDir(c.DataDir); len(files) > 0 || err != nil {
		t.Errorf("the data directory has %v: %v", files, err)
	}
}
