package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/cli"
	"balsa/protocol/queue"
)

func TestExecKeepsOrderInOneLog(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	w := &worker{
		queueReceiveCmd: &queueReceiveCmd{Exec: strings.Repeat("echo out; echo err >&2;", 200)},
		std:             &cli.Streams{Out: file, Err: file}, commands: t.Context(), guards: make(guards, 1),
	}
	defer w.guards.stop()
	last, err := w.runCommand(queue.Message{Record: &kgo.Record{}})
	logged, _ := os.ReadFile(file.Name())
	if err != nil || last != "err" || string(logged) != strings.Repeat("out\nerr\n", 200) {
		t.Errorf("last line %q, %v, log %q", last, err, logged)
	}
}
