package operator

import (
	"context"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/human"
	"balsa/protocol"
	"balsa/protocol/rules/queueing"
	"balsa/protocol/tagged"
)

// Summary says which kind of topic this is, and how much it holds.
type Summary struct {
	Marks Marks `json:"marks"`
	Size
}

// Size is the size of a topic, with one replica of each partition. An unknown number is -1.
type Size struct {
	// Messages counts the offsets in use. The marker of a transaction takes one, too.
	Messages int64 `json:"messages"`
	// UpperBound says that compaction or acknowledgements may have removed some of these messages.
	UpperBound bool `json:"messages_upper_bound"`
	// Bytes counts each record once, whether it is on the disk, in the archive or in both.
	Bytes      int64 `json:"bytes"`
	LocalBytes int64 `json:"local_bytes"` // on the disks of the leaders
}

// SetMessages sets Messages and UpperBound from the number of offsets in use.
func (s *Summary) SetMessages(offsets int64) {
	s.Messages, s.UpperBound = offsets, offsets > 0 && (s.Marks.Queue || s.Marks.Compacted || !s.Marks.Complete)
}

// Storage says how large the topic is, and how much of it is on disk if that is not all.
func (s Size) Storage() string {
	switch {
	case s.LocalBytes < 0:
		return "size unknown"
	case s.Bytes < 0:
		return human.Bytes(s.LocalBytes) + " on disk, size in the archive unknown"
	case s.Bytes > s.LocalBytes:
		return human.Bytes(s.Bytes) + " with the archive, " + human.Bytes(s.LocalBytes) + " on disk"
	}
	return human.Bytes(s.Bytes)
}

// Summaries returns the summaries of topics, in their order. It counts the messages in extents.
func (c *Cluster) Summaries(ctx context.Context, extents Extents, topics ...Topic) []Summary {
	var marks map[string]Marks
	var wait sync.WaitGroup
	wait.Go(func() { marks = c.Marks(ctx, topics...) })
	sizes := c.leaderSizes(ctx, topics)
	wait.Wait()
	summaries := make([]Summary, len(topics))
	for i := range topics {
		summaries[i] = summarize(&topics[i], marks[topics[i].Name], extents, sizes)
	}
	return summaries
}

// replicaSize is the size of a replica. Its total is unknown if the broker does not tell it.
type replicaSize struct{ local, total int64 }

func summarize(t *Topic, m Marks, extents Extents, sizes map[Partition]replicaSize) Summary {
	s := Summary{Marks: m}
	s.SetMessages(extents.Records(t))
	for _, p := range t.All() {
		size, known := sizes[p]
		if !known {
			size = replicaSize{queueing.UnknownLag, queueing.UnknownLag}
		}
		if size.total < 0 && m.Complete && !m.Tiered {
			size.total = size.local
		}
		s.LocalBytes, s.Bytes = queueing.AddLag(s.LocalBytes, size.local), queueing.AddLag(s.Bytes, size.total)
	}
	return s
}

// leaderSizes asks all leaders at once for the sizes of their partitions. A partition is missing if
// its leader does not answer, and all are if the client may not describe the cluster.
func (c *Cluster) leaderSizes(ctx context.Context, topics []Topic) map[Partition]replicaSize {
	ctx, cancel := context.WithTimeout(ctx, detailTimeout(len(topics)))
	defer cancel()
	var wait sync.WaitGroup
	var mu sync.Mutex // guards sizes
	sizes := map[Partition]replicaSize{}
	for leader, led := range byLeader(topics) {
		wait.Go(func() {
			req := &kmsg.DescribeLogDirsRequest{Topics: led}
			req.UnknownTags.Set(tagged.TotalSize, nil)
			resp, _ := req.RequestWith(ctx, c.Broker(leader))
			mu.Lock()
			defer mu.Unlock()
			for _, dir := range orEmpty(resp).Dirs {
				addSizes(sizes, dir.Topics)
			}
		})
	}
	wait.Wait()
	return sizes
}

func addSizes(sizes map[Partition]replicaSize, topics []kmsg.DescribeLogDirsResponseDirTopic) {
	for _, t := range topics {
		for _, p := range t.Partitions {
			total, told := protocol.CountTag(&p.UnknownTags, tagged.TotalSize)
			if !told {
				total = queueing.UnknownLag
			}
			if !p.IsFuture { // Kafka's copy of a replica that moves to another disk
				sizes[Partition{t.Topic, p.Partition}] = replicaSize{p.Size, total}
			}
		}
	}
}

// byLeader returns the partitions that each broker leads.
func byLeader(topics []Topic) map[int32][]kmsg.DescribeLogDirsRequestTopic {
	led := map[int32][]kmsg.DescribeLogDirsRequestTopic{}
	for _, t := range topics {
		numbers := map[int32][]int32{}
		for i := range t.Partitions {
			if p := &t.Partitions[i]; p.Leader >= 0 {
				numbers[p.Leader] = append(numbers[p.Leader], p.Partition)
			}
		}
		for leader, partitions := range numbers {
			led[leader] = append(led[leader], kmsg.DescribeLogDirsRequestTopic{Topic: t.Name, Partitions: partitions})
		}
	}
	return led
}
