package coordinator

import (
	"fmt"
	"testing"

	"balsa/server/metadata"
)

// Each group commits one partition of a large topic. A scrape holds the locks of the shards, so it
// must not list every partition for every group.
func TestLagsGrowWithTheCommits(t *testing.T) {
	in(t, 1, 1, func(t *testing.T, c *testCluster) {
		const groups, partitions = 3, 1_000
		for i := range groups {
			wantCode(t, "commit", commitCode(c.ask(1, commitRequest(fmt.Sprint("group-", i), 7))), nil)
		}
		extents := map[metadata.TopicPartition]Extent{}
		for i := range int32(partitions) {
			extents[metadata.TopicPartition{Topic: metadata.TopicID{9}, Partition: i}] = Extent{2, 12}
		}
		extents[metadata.TopicPartition{Topic: metadata.TopicID{9}, Partition: 500}] = Extent{0, 30}
		lags := c.hosts[1].Lags(extents)
		if len(lags) != groups {
			t.Fatalf("%d lags, want %d", len(lags), groups)
		}
		for _, lag := range lags {
			if want := int64(5 + 30 + (partitions-2)*10); lag.Records != want || fmt.Sprint(lag.Partitions) != "[{0 5}]" {
				t.Errorf("%s: %d records and %d partitions with a commit, want %d and 1", lag.Group, lag.Records, len(lag.Partitions), want)
			}
			if len(lag.Unread) != partitions || lag.Unread[0] != (PartitionLag{500, 30}) || &lag.Unread[0] != &lags[0].Unread[0] {
				t.Errorf("%s does not share the partitions of the topic, the largest first", lag.Group)
			}
		}
	})
}
