package main

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/cli"
)

// A full disk makes producers fail, so the status names it, and the exit code says so.
func TestClusterStatusNamesFullDisks(t *testing.T) {
	t.Parallel()
	k := newKafka(t, kfake.SeedTopics(1, "log"))
	usable := int64(1)
	k.cluster.ControlKey(int16(kmsg.DescribeLogDirs), func(req kmsg.Request) (kmsg.Response, error, bool) {
		k.cluster.KeepControl()
		resp := req.ResponseKind().(*kmsg.DescribeLogDirsResponse)
		dir := kmsg.NewDescribeLogDirsResponseDir()
		dir.Dir, dir.TotalBytes, dir.UsableBytes = "/data", 1000, usable
		resp.Dirs = append(resp.Dirs, dir)
		return resp, nil, true
	})
	k.must("", "cluster", "status")
	usable = 0
	stdout, _, code := k.balsa("", "cluster", "status")
	if code != cli.ExitFailed || !strings.Contains(stdout, "problem: the disk of node 0 is full (/data)") {
		t.Errorf("exit code %d, %s", code, stdout)
	}
}
