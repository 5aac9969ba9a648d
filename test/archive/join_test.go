//go:build archive

package archive

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"balsa/test/harness"
)

// TestNewNodes lets a node join, and another lose its disk. Each must receive only the local part of
// a tiered partition, and serve offset 0 as its leader.
func TestNewNodes(t *testing.T) {
	eachStore(t, kinds("folder"), func(s *suite) {
		const topic, records, recordBytes = "events", 30_000, 500
		s.Use("", s.options(3))
		s.createTiered(topic, 1)
		// AwaitArchived asks only the leader, and followers delete their files a little later. So the
		// leader must not be the node that is lost.
		s.lead(topic, 1, 2, 3)
		load := s.fill(topic, 1, records)
		s.AwaitArchived(topic)
		serves := func(n *harness.Node) {
			s.lead(topic, n.ID, 1, 2)
			io, err := harness.ReadIO(n.PID())
			s.Must(err)
			archived := load.Acknowledged() * recordBytes
			if s.Logf("%s leads after it has read %d bytes; the archive has about %d", n.Name, io.ReadCalls, archived); io.ReadCalls > archived/4 {
				s.Errorf("%s has copied archived records", n.Name)
			}
			if local := s.Offsets(s.Admin.ListLocalLogStartOffsets, topic)[0]; local != load.Acknowledged() {
				s.Errorf("%s has the records from offset %d on, want none", n.Name, local)
			}
			s.check(topic, load.Checker())
		}
		lost := s.Cluster.Node(3)
		s.Must(lost.Kill())
		s.Must(os.RemoveAll(lost.DataDir))
		lost.Argv = append(lost.Argv, "--join", strings.Join(strings.Split(s.Cluster.Seeds(), ",")[:2], ","))
		s.Must(s.Cluster.Restore(s.Within(waitTimeout), lost))
		serves(lost)

		joined, err := s.Cluster.Join()
		s.Must(err)
		s.Must(s.Cluster.Restore(s.Within(waitTimeout), joined))
		serves(joined)
	})
}

// lead gives partition 0 of a topic these replicas, and makes the first its leader.
func (s *suite) lead(topic string, replicas ...int32) {
	s.Helper()
	s.Eventually(fmt.Sprintf("node %d leads", replicas[0]), waitTimeout, func(ctx context.Context) error {
		topics, err := s.Admin.ListTopics(ctx, topic)
		if err != nil {
			return err
		}
		p := topics[topic].Partitions[0]
		switch {
		case !slices.Equal(p.Replicas, replicas):
			_, err = s.Admin.AlterPartitionAssignments(ctx, kadm.AlterPartitionAssignmentsReq{topic: {0: replicas}})
		case p.Leader != replicas[0]:
			_, err = s.Admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, kadm.TopicsSet{topic: {0: {}}})
		default:
			return nil
		}
		return fmt.Errorf("the partition is %+v (%v)", p, err)
	})
}
