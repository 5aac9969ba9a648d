//go:build e2e

package e2e

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"balsa/internal/testenv"
	"balsa/server/platform"
)

func TestDeletedTopicPassesThroughTheTrash(t *testing.T) {
	t.Parallel()
	c := start(t, 1)
	dir := c.Nodes[0].DataDir
	if _, free, err := platform.OS().DiskUsage(dir); err != nil || free < 3<<30 {
		testenv.Skip(t, "a disk that is running full has no trash")
	}
	createTopic(t, c, "gone", 6)
	_, err := kadm.NewClient(client(t, c)).DeleteTopic(within(t), "gone")
	must(t, err)
	eventually(t, "an empty trash", func() bool {
		left, err := os.ReadDir(filepath.Join(dir, "logs.deleted"))
		return err == nil && len(left) == 0
	})
}
