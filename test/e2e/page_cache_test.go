//go:build linux

package e2e

import (
	"path/filepath"
	"testing"

	"balsa/internal/testenv"
)

func TestFollowersLeaveThePageCacheToLeaders(t *testing.T) {
	c := start(t, 3)
	createTopic(t, c, "events", 1)
	id, written := topicID(t, c, "events"), int64(0)
	for range 6 {
		written += fill(t, c, "events", largeValue)
		eventually(t, "every node has all", func() bool { return allStored(t, c, id, written) })
	}
	eventually(t, "one node has cached most records, and two have not", func() bool {
		caching := 0
		for _, n := range c.Nodes {
			if testenv.CachedBytes(t, filepath.Join(n.DataDir, "logs", id+"-0", "*.log")) > written/2 {
				caching++
			}
		}
		return caching == 1
	})
}
