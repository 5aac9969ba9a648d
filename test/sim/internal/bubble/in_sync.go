package bubble

import (
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"balsa/log/batch"
	"balsa/log/journal"
	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/partition"
	"balsa/test/internal/check"
	"balsa/test/internal/history"
	"balsa/test/sim/internal/plan"
)

// inSync checks that a replica returns to the ISR only when it has caught up. It needs the records
// that were acknowledged before its process started, or before it was assigned to its node.
type inSync struct {
	*World
	assigned map[replica]time.Duration // the last look before it was assigned
	seenOut  map[view]time.Duration    // when it was last missing from the ISR
	version  uint64                    // of the metadata at the last look
	looked   time.Duration
}

type replica struct {
	group raft.GroupID
	node  raft.NodeID
}

// view is a replica as the process of another node sees it.
type view struct {
	replica
	by *instance
}

func (c *inSync) look(image *metadata.Image, now time.Duration) {
	if image.Version < c.version {
		return // the nodes with the latest metadata are down
	}
	before := c.assigned
	c.version = image.Version
	c.assigned = map[replica]time.Duration{}
	for _, w := range c.plan.Work {
		t := image.Topic(w.Topic)
		for number := 0; t != nil && number < len(t.Partitions); number++ {
			for _, node := range t.Partitions[number].Replicas {
				r := replica{raft.GroupID{Topic: t.ID, Partition: int32(number)}, node}
				at, known := before[r]
				if !known {
					at = c.looked
				}
				c.assigned[r] = at
				c.lookAt(r, t.Name, now, !known && t.Partitions[number].Epoch > 0)
			}
		}
	}
	c.looked = now
}

// lookAt checks one replica. added means that a reassignment has added it since the last look.
func (c *inSync) lookAt(r replica, topic string, now time.Duration, added bool) {
	subject := c.node(int32(r.node)).serving.Load()
	if subject == nil {
		return
	}
	since := max(subject.began, c.assigned[r])
	judgedFrom := max(subject.began+c.answerDelay(), since)
	for _, n := range c.memberNodes() {
		b, s := n.serving.Load(), n.server()
		if s == nil || b == subject || !b.ready() || b.began > since {
			continue
		}
		if p, ok := s.Image().Partition(r.group.Topic, r.group.Partition); !ok || !slices.Contains(p.Replicas, r.node) {
			continue
		}
		v := view{r, b.instance}
		if added && s.Image().Version >= c.version {
			c.seenOut[v] = c.looked // it was no replica then, and so not in the ISR
		}
		out, wasOut := c.seenOut[v]
		listed := s.InSync(r.node, r.group.Topic, r.group.Partition)
		if c.node(int32(r.node)).serving.Load() != subject {
			return // InSync waited for a stalled node, and the files are no longer those of subject
		}
		if !listed {
			c.seenOut[v] = now
			continue
		}
		if delete(c.seenOut, v); !wasOut || out < judgedFrom || now-out > 2*lookInterval {
			continue
		}
		files, needs := c.node(int32(r.node)).disk.Files(), c.acknowledgedEnd(topic, r.group.Partition, since)
		if logEnd(files, r.group) >= needs {
			continue // which saves the copy
		}
		if has := logEnd(replayed(files), r.group); has < needs {
			c.Violate(check.FalseSync, "node %d takes node %d back into the ISR of %s/%d, although its log ends at %d and not at %d",
				n.id, r.node, topic, r.group.Partition, has, needs)
		}
	}
}

// answerDelay returns how long a true answer of a process can take effect after that process has
// ended: it crosses the network, and the functions that receive and apply it may each stall. No
// broker can prevent that, because a stall may follow its last test of the sender.
func (c *inSync) answerDelay() time.Duration {
	var stall time.Duration
	for _, s := range c.plan.Steps {
		if s.Kind == plan.Stall {
			stall = max(stall, time.Duration(s.Value))
		}
	}
	return c.plan.Settings.Latency + c.plan.Settings.Distance + 2*stall
}

// isStored reports whether an event, if it is OK, says that the cluster has stored a record. No producer
// hears of a mirror's copy, so there a reader's word counts.
func isStored(e *history.Event) bool {
	return e.Op == history.Send && !strings.HasPrefix(e.Client, history.Source) ||
		e.Op == history.Read && strings.HasPrefix(e.Topic, string(plan.Mirror))
}

// acknowledgedEnd returns the offset behind the records that were acknowledged before a time.
func (w *World) acknowledgedEnd(topic string, partition int32, before time.Duration) (end int64) {
	w.Env.History.Events(func(e *history.Event) bool {
		if isStored(e) && e.Outcome == history.OK && e.End < before && e.Partition == partition && e.Topic == topic {
			end = max(end, e.Offset+1)
		}
		return false
	})
	return end
}

// replayed returns a copy of a node's files in which the segments also have the bytes of the journal.
// If the replay fails, they may lack some.
func replayed(files *vfs.Mem) *vfs.Mem {
	files = files.Kill()
	if j, err := journal.Open(journal.Config{FS: files, Root: "."}); err == nil {
		_ = j.Close() // Open has done the work
	}
	return files
}

// logEnd returns the offset behind the last batch in the files of a replica.
func logEnd(files *vfs.Mem, id raft.GroupID) (end int64) {
	dir := path.Join(partition.LogsDir, id.String())
	names, _ := files.ReadDir(dir)
	for _, name := range names {
		base, isSegment := strings.CutSuffix(name, ".log")
		if !isSegment {
			continue
		}
		first, _ := strconv.ParseInt(base[:20], 10, 64)
		end = max(end, first)
		rest, _ := files.ReadFile(path.Join(dir, name))
		for h, err := batch.ParseHeader(rest); err == nil && int(h.Length) <= len(rest); h, err = batch.ParseHeader(rest) {
			end, rest = max(end, int64(h.NextOffset())), rest[h.Length:]
		}
	}
	return end
}
