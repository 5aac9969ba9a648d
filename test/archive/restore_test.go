//go:build archive

package archive

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/server/archive/backup"
	"balsa/test/internal/numbered"
)

// promise is how far a backup may be behind. Only the long form asserts it, because a busy machine
// can break it. Both forms assert that the restore has everything up to the point that it prints.
const promise = 10 * time.Second

// TestRestore destroys a cluster under load, and restores it in several ways. SeaweedFS has the
// encrypted archive.
func TestRestore(t *testing.T) {
	eachStore(t, kinds("seaweedfs"), func(s *suite) {
		if filepath.Base(s.Name()) == "seaweedfs" {
			s.keyFile = s.newKey("key")
		}
		s.prepare(s.options(3, "--backup"))
		s.Must(s.Cluster.Start(s.Within(waitTimeout)))
		h := s.openShop()
		s.abandonTransaction()
		s.awaitBusy(h)
		s.AwaitArchived("events")
		earlier := s.awaitCommonRound()
		if !testing.Short() {
			s.Must(s.Cluster.Restart(s.Within(waitTimeout), s.Cluster.Nodes[s.Rand.IntN(3)], 3*time.Second))
			s.awaitBusy(h)
			time.Sleep(20 * time.Second)
		}
		s.awaitCommonRound()
		time.Sleep(s.Random(backup.Period))
		destroyed := s.destroy()
		h.close()
		before := s.objects()
		s.run("three nodes", func(s *suite) { s.restoreAll(h, destroyed) })
		s.run("at a time some topics", func(s *suite) { s.restoreSome(h, earlier) })
		if !testing.Short() {
			s.run("one node", func(s *suite) { s.checkShop(h, s.restore(s.withoutArchive(1), s.unlessLate()...)) })
		}
		// The store may finish an upload of a killed node, so there may be more objects.
		after := s.objects()
		maps.DeleteFunc(before, func(name, content string) bool { return after[name] == content })
		if len(before) > 0 {
			s.Errorf("the restores have changed these objects of the backup: %v", slices.Sorted(maps.Keys(before)))
		}
	})
}

func (s *suite) newKey(name string) (file string) {
	s.Helper()
	identity, err := age.GenerateHybridIdentity()
	s.Must(err)
	file = filepath.Join(s.Dir, name)
	s.Must(os.WriteFile(file, []byte(identity.String()+"\n"), 0o600))
	return file
}

// abandonTransaction opens a transaction on right that its timeout would end only after the test.
func (s *suite) abandonTransaction() {
	s.Helper()
	cl := s.NewClient(s.Brokers, kgo.TransactionalID("abandoned"), kgo.TransactionTimeout(15*time.Minute))
	s.Must(cl.BeginTransaction())
	s.Must(cl.ProduceSync(s.Within(waitTimeout),
		&kgo.Record{Topic: "right", Value: []byte("never committed")}).FirstErr())
}

func (s *suite) awaitBusy(h *shop) {
	s.Helper()
	since := time.Now()
	s.Eventually("all clients work", waitTimeout, func(context.Context) error { return h.busy(since) })
}

// rounds returns the time of the round that a restore takes by default, and of the last one up to it
// that all three nodes have written. Under load each node has entries for each round.
func (s *suite) rounds() (latest, common time.Time) {
	s.Helper()
	names, err := s.store.Names(s.Within(waitTimeout))
	s.Must(err)
	writers := map[int64]map[int]bool{}
	for _, name := range names {
		var at int64
		var node int
		if _, err := fmt.Sscanf(path.Base(name), "%d-%d-", &at, &node); err == nil && strings.HasSuffix(name, ".entries") {
			if writers[at] == nil {
				writers[at] = map[int]bool{}
			}
			writers[at][node] = true
		}
	}
	times := slices.Sorted(maps.Keys(writers))
	for _, at := range times[:max(len(times)-1, 0)] {
		if latest = time.UnixMilli(at); len(writers[at]) == 3 {
			common = latest
		}
	}
	return latest, common
}

// awaitCommonRound waits for a round after the present moment that all nodes have written.
func (s *suite) awaitCommonRound() (common time.Time) {
	s.Helper()
	now := time.Now()
	s.Eventually("all nodes write a round", waitTimeout, func(context.Context) error {
		time.Sleep(400 * time.Millisecond) // each attempt lists the store
		if _, common = s.rounds(); !common.After(now) {
			return fmt.Errorf("the last one is of %v", common)
		}
		return nil
	})
	return common
}

// unlessLate returns no flags, unless a busy machine has made a node miss the last round. A restore
// promises one moment only for a round of all nodes (docs/archive.md), so --at then names one.
func (s *suite) unlessLate() []string {
	s.Helper()
	latest, common := s.rounds()
	if common.Equal(latest) {
		return nil
	}
	s.Logf("a node was late: the restore goes back by %v", latest.Sub(common))
	return []string{"--at", backup.FormatTime(common.UnixMilli())}
}

// destroy kills all nodes and deletes their disks.
func (s *suite) destroy() time.Time {
	s.Helper()
	for _, n := range s.Cluster.Nodes {
		s.Must(n.Signal(syscall.SIGSTOP)) // all at once, because each kill waits for its node
	}
	at := time.Now()
	s.Must(s.Cluster.Close())
	for _, n := range s.Cluster.Nodes {
		s.Must(os.RemoveAll(n.DataDir))
	}
	return at
}

// restoreAll makes a cluster like the old one. Its own backup must become complete.
func (s *suite) restoreAll(h *shop, destroyed time.Time) {
	next := *s
	next.store.Location += "-2"
	point := s.restore(next.options(3, "--backup"), s.unlessLate()...)
	var lost time.Duration
	for topic, load := range h.loads {
		if first := load.FirstBeyond(s.Offsets(s.Admin.ListEndOffsets, topic)); !first.IsZero() {
			lost = max(lost, destroyed.Sub(first))
		}
	}
	s.Logf("the point is %v before the end; the acknowledgements of the last %v are lost",
		destroyed.Sub(point).Round(time.Millisecond), lost.Round(time.Millisecond))
	if !testing.Short() && destroyed.Sub(point) > promise {
		s.Errorf("the backup was more than %v behind", promise)
	}
	s.checkShop(h, point)
	s.AwaitArchived("left")
	next.awaitBackup()
	next.awaitComplete()
}

// restoreSome restores two topics as of an earlier time, on one node without an archive.
func (s *suite) restoreSome(h *shop, at time.Time) {
	point := s.restore(s.withoutArchive(1), "--at", backup.FormatTime(at.UnixMilli()), "--topics", "events,prices")
	if !point.Equal(at) {
		s.Errorf("the point is %v, want %v", point, at)
	}
	topics, err := s.Admin.ListTopics(s.Within(waitTimeout))
	s.Must(err)
	if names := topics.Names(); !slices.Equal(names, []string{"events", "prices"}) {
		s.Errorf("the cluster has the topics %v", names)
	}
	s.check("events", h.loads["events"].CheckerAsOf(point))
	s.checkPrices(h, point)
	var last time.Time
	s.Must(s.Read(s.Within(waitTimeout), "events", func(r *kgo.Record) {
		if r.Timestamp.After(last) {
			last = r.Timestamp
		}
	}))
	if last.After(at) {
		s.Errorf("a record was written %v after --at", last.Sub(at))
	}
}

// checkShop compares a restored cluster with the clients' notes, and lets the clients go on.
func (s *suite) checkShop(h *shop, point time.Time) {
	s.Helper()
	for _, topic := range []string{"events", "orders"} {
		report := s.check(topic, h.loads[topic].CheckerAsOf(point))
		s.Logf("%s: all %d records that were acknowledged before the point, %d in all", topic, report.Acknowledged, report.Records)
	}
	s.checkPrices(h, point)
	s.checkRights("events", "alice", "bob")
	s.checkCopies(s.checkCommitted(h, "copiers", "orders", point))
	s.checkJobs(h, point)
	s.checkReaders(s.checkCommitted(h, "readers", "events", point))
	s.finishCopies()
}

// checkPrices expects the last value of each key.
func (s *suite) checkPrices(h *shop, point time.Time) {
	s.Helper()
	end := s.Offsets(s.Admin.ListEndOffsets, "prices")[0]
	if int(end) < len(h.priced) && h.priced[end].Before(point) {
		s.Errorf("prices ends at offset %d, which was acknowledged before the point", end)
	}
	got, want, records := map[string]string{}, map[string]string{}, 0
	for offset := range end {
		want[priceKey(offset)] = strconv.FormatInt(offset, 10)
	}
	s.Must(s.Read(s.Within(waitTimeout), "prices", func(r *kgo.Record) {
		got[string(r.Key)], records = string(r.Value), records+1
	}))
	if !maps.Equal(got, want) || end == 0 {
		s.Errorf("prices has %v, want %v", got, want)
	}
	s.Logf("prices: the last values of %d keys, in %d of %d records", len(got), records, end)
}

// checkRights reads offset 0 of a topic as a user who may, and as one who may only describe it.
func (s *suite) checkRights(topic, allowed, refused string) {
	s.Helper()
	for user, want := range map[string]error{allowed: nil, refused: kerr.TopicAuthorizationFailed} {
		if err := s.Read(s.Within(waitTimeout), topic, func(*kgo.Record) {}, s.as(user)...); !errors.Is(err, want) {
			s.Errorf("%s reads %s: %v, want %v", user, topic, err, want)
		}
	}
}

// checkCommitted returns the offsets of a group. They lie between its last commit before the point
// and the topic's end.
func (s *suite) checkCommitted(h *shop, group, topic string, point time.Time) map[int32]int64 {
	s.Helper()
	offsets, least, ends := s.committed(group), h.committedBefore(group, point), s.Offsets(s.Admin.ListEndOffsets, topic)
	for p, end := range ends {
		if offsets[p] < least[p] || offsets[p] > end || len(least) == 0 {
			s.Fatalf("the group %s has the offsets %v, want some between %v and %v", group, offsets, least, ends)
		}
	}
	return offsets
}

func (s *suite) committed(group string) map[int32]int64 {
	s.Helper()
	offsets := map[int32]int64{}
	s.Eventually("fetch the offsets of "+group, waitTimeout, func(ctx context.Context) error {
		fetched, err := s.Admin.FetchOffsets(kadm.RequireStable(ctx), group)
		fetched.Each(func(o kadm.OffsetResponse) { offsets[o.Partition] = o.At })
		return errors.Join(err, fetched.Error())
	})
	return offsets
}

// checkCopies expects exactly the orders below the copiers' offsets in left and in right, and no
// open transaction.
func (s *suite) checkCopies(copied map[int32]int64) {
	s.Helper()
	for _, topic := range []string{"left", "right"} {
		s.Eventually("the transactions of "+topic+" end", waitTimeout, func(context.Context) error {
			stable, ends := s.Offsets(s.Admin.ListCommittedOffsets, topic), s.Offsets(s.Admin.ListEndOffsets, topic)
			if !maps.Equal(stable, ends) {
				return fmt.Errorf("the last stable offsets are %v, the ends %v", stable, ends)
			}
			return nil
		})
	}
	orders := s.ids("orders")
	for _, topic := range []string{"left", "right"} {
		copies := s.ids(topic)
		for p := range int32(shopPartitions) {
			if !slices.Equal(copies[p], orders[p][:copied[p]]) {
				s.Errorf("%s-%d has %d committed records, want the first %d orders", topic, p, len(copies[p]), copied[p])
			}
		}
	}
}

// ids returns the committed records of each partition.
func (s *suite) ids(topic string) map[int32][]numbered.ID {
	s.Helper()
	ids := map[int32][]numbered.ID{}
	s.Must(s.Read(s.Within(waitTimeout), topic, func(r *kgo.Record) {
		id, err := numbered.DecodeValue(r.Value)
		s.Must(err)
		ids[r.Partition] = append(ids[r.Partition], id)
	}, kgo.FetchIsolationLevel(kgo.ReadCommitted())))
	return ids
}

// finishCopies lets the copier go on. Then each order must be in both copies once.
func (s *suite) finishCopies() {
	s.Helper()
	ends, h := s.Offsets(s.Admin.ListEndOffsets, "orders"), &shop{commits: map[string][]progress{}}
	ctx, cancel := context.WithCancel(s.Context())
	defer h.clients.Wait()
	defer cancel()
	h.clients.Go(func() { h.copy(ctx, s) })
	s.Eventually("the copier catches up", waitTimeout, func(context.Context) error {
		if offsets := s.committed("copiers"); !maps.Equal(offsets, ends) {
			return fmt.Errorf("it is at %v of %v", offsets, ends)
		}
		return nil
	})
	s.checkCopies(ends)
}

// checkReaders expects that a new member begins at the group's offsets.
func (s *suite) checkReaders(offsets map[int32]int64) {
	s.Helper()
	s.appendToEach("events")
	ctx := s.Within(waitTimeout)
	cl := s.NewClient(s.Brokers, s.member(ctx, "events", kgo.ConsumerGroup("readers"), kgo.DisableAutoCommit())...)
	for first := map[int32]int64{}; len(first) < shopPartitions; {
		fetches := cl.PollFetches(ctx)
		s.Must(fetches.Err())
		for r := range fetches.RecordsAll() {
			if _, seen := first[r.Partition]; !seen && r.Offset != offsets[r.Partition] {
				s.Errorf("the readers go on at offset %d of partition %d, want %d", r.Offset, r.Partition, offsets[r.Partition])
			}
			first[r.Partition] = r.Offset
		}
	}
}

func (s *suite) appendToEach(topic string) {
	s.Helper()
	cl := s.NewClient(s.Brokers, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for p := range int32(shopPartitions) {
		s.Must(cl.ProduceSync(s.Within(waitTimeout),
			&kgo.Record{Topic: topic, Partition: p, Value: []byte("new")}).FirstErr())
	}
}

// checkJobs works the queue off. A job must come if no worker had it at the point, and must not come
// if it was done by then.
func (s *suite) checkJobs(h *shop, point time.Time) {
	s.Helper()
	ends := s.Offsets(s.Admin.ListEndOffsets, "jobs")
	if first := h.loads["jobs"].FirstBeyond(ends); !first.IsZero() && first.Before(point) {
		s.Errorf("jobs ends at %v, and lacks a job that was acknowledged %v before the point", ends, point.Sub(first))
	}
	s.appendToEach("jobs")
	due := map[place]bool{}
	for p, end := range ends {
		for offset := range end + 1 {
			if at := h.received[place{p, offset}]; offset == end || at.IsZero() || at.After(point) {
				due[place{p, offset}] = true
			}
		}
	}
	n := len(due)
	s.workOff("jobs", due, func(at place) {
		if done := h.accepted[at]; !done.IsZero() && done.Before(point) {
			s.Errorf("the job at %+v comes again, and was done %v before the point", at, point.Sub(done))
		}
	})
	s.Logf("jobs: all %d open jobs came; %d were done before the end", n, len(h.accepted))
}

// workOff accepts the messages of a queue until all due messages have come.
func (s *suite) workOff(queue string, due map[place]bool, each func(place)) {
	s.Helper()
	ctx := s.Within(waitTimeout)
	cl, err := kgo.NewClient(s.member(ctx, queue, kgo.ShareGroup(queue))...)
	s.Must(err)
	defer cl.Close()
	for len(due) > 0 {
		for r := range cl.PollFetches(ctx).RecordsAll() {
			each(place{r.Partition, r.Offset})
			delete(due, place{r.Partition, r.Offset})
		}
		if cl.MarkAcks(kgo.AckAccept); cl.FlushAcks(ctx) != nil || ctx.Err() != nil {
			s.Fatalf("%d messages of %s do not come", len(due), queue)
		}
	}
}
