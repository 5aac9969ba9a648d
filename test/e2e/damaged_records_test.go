//go:build e2e

package e2e

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/rules/nodestate"
)

func changeOneByte(file string) error {
	b, err := os.ReadFile(file)
	return errors.Join(err, os.WriteFile(file, bytes.Replace(b, []byte("xxxx"), []byte("xxxy"), 1), 0o600))
}

// Opening a log does not find damage to its oldest segment.
func TestDamagedRecords(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		nodes  int
		damage func(file string) error
	}{"deleted": {3, os.Remove}, "changed": {3, changeOneByte}, "deleted from the only replica": {1, os.Remove}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := start(t, test.nodes)
			config := map[string]*string{"segment.bytes": new("1048576")}
			_, err := admin(t, c).CreateTopic(within(t), 1, int16(test.nodes), config, "scans")
			must(t, err)
			values := slices.Repeat([]string{strings.Repeat("x", 600<<10)}, 3)
			produce(t, client(t, c, kgo.ProducerBatchCompression(kgo.NoCompression())), "scans", values...)
			n := c.Node(leaderOf(t, c, "scans"))
			file := filepath.Join(n.DataDir, "logs", topicID(t, c, "scans")+"-0", "00000000000000000000.log")
			intact, err := os.ReadFile(file)
			must(t, errors.Join(err, n.Stop(waitTimeout), test.damage(file), c.Restore(within(t), n)))
			if test.nodes > 1 {
				eventually(t, "the file is rebuilt", func() bool {
					rebuilt, _ := os.ReadFile(file)
					return bytes.Equal(rebuilt, intact)
				})
			} else {
				eventually(t, "the status names the damage", func() bool {
					_, out, _ := command(t, c, "cluster", "status")
					return strings.Contains(out, nodestate.Damaged.Problem(n.ID))
				})
				produce(t, client(t, c), "scans", "the partition still works")
				consume(t, c, "scans", kgo.NewOffset().At(1), 3)
				_, err := admin(t, c).DeleteRecords(within(t), kadm.Offsets{"scans": {0: {Topic: "scans", At: 1}}})
				must(t, err)
			}
			awaitHealth(t, c)
		})
	}
}
