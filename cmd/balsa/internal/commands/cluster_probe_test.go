package commands

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
)

// A full disk makes producers fail, so the status names it, and the exit code says so.
func TestClusterStatusNamesFullDisks(t *testing.T) {
	t.Parallel()
	k := clitest.NewKafka(t, kfake.SeedTopics(1, "log"))
	usable := int64(1)
	k.Cluster.ControlKey(int16(kmsg.DescribeLogDirs), func(req kmsg.Request) (kmsg.Response, error, bool) {
		k.Cluster.KeepControl()
		resp := req.ResponseKind().(*kmsg.DescribeLogDirsResponse)
		dir := kmsg.NewDescribeLogDirsResponseDir()
		dir.Dir, dir.TotalBytes, dir.UsableBytes = "/data", 1000, usable
		resp.Dirs = append(resp.Dirs, dir)
		return resp, nil, true
	})
	k.Must("", "cluster", "status")
	usable = 0
	stdout, _, code := k.Balsa("", "cluster", "status")
	if code != cli.ExitFailed || !strings.Contains(stdout, "problem: the disk of node 0 is full (/data)") {
		t.Errorf("exit code %d, %s", code, stdout)
	}
}
