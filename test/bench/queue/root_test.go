package main

import (
	"os"
	"path/filepath"
	"testing"

	"balsa/test/harness"
)

// This module builds balsa and NATS in folders that it finds from the project's root.
func TestRootIsThatOfTheProject(t *testing.T) {
	root, err := harness.Root()
	if err != nil {
		t.Fatal(err)
	}
	for _, folder := range []string{"cmd/balsa", "test/bench/queue"} {
		if _, err := os.Stat(filepath.Join(root, folder)); err != nil {
			t.Error(err)
		}
	}
}
