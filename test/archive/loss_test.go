//go:build archive

package archive

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/server/partition/catalog"
	"balsa/test/archive/stores"
)

// TestLostObject removes a segment from the store while the disk has its records, and one when the
// disk no longer has them.
func TestLostObject(t *testing.T) {
	eachStore(t, kinds("folder"), func(s *suite) {
		const topic = "events"
		// With a short retention, the backup soon has a snapshot that refers to the segments.
		s.Use("", s.options(1, "--backup", "--backup-retention", "1m"))
		s.CreateTopic(topic, 1, 1, "remote.storage.enable=true", "segment.ms=300")
		load := s.startLoad(topic, 1, 1000)
		s.Eventually("the archive has three segments", waitTimeout, func(context.Context) error {
			if names := s.segments(); len(names) < 3 {
				return fmt.Errorf("it has %v", names)
			}
			return nil
		})
		s.Must(s.store.Remove(s.Within(waitTimeout), s.segments()[0]))
		_, err := s.Admin.AlterTopicConfigs(s.Within(waitTimeout),
			[]kadm.AlterConfig{{Name: "local.retention.ms", Value: new("1")}}, topic)
		s.Must(err)
		s.AwaitArchived(topic)
		s.flowing(load)
		s.Must(load.Stop(s.Within(waitTimeout)))
		s.AwaitArchived(topic)
		s.awaitBackup()
		s.awaitComplete()

		// Nobody has read the topic, so the cache has nothing.
		name := s.segments()[0] // the new upload of the one that was lost
		content, err := s.store.Get(s.Within(waitTimeout), name)
		s.Must(errors.Join(err, s.store.Remove(s.Within(waitTimeout), name)))
		s.Eventually("a fetch reports the loss", waitTimeout, func(ctx context.Context) error {
			got := s.fetch(ctx, topic, 0)
			if len(got.RecordBatches) > 0 {
				s.Fatal("a fetch of the lost offset 0 gets records")
			}
			if err := kerr.ErrorForCode(got.ErrorCode); !errors.Is(err, kerr.KafkaStorageError) {
				return fmt.Errorf("it gets the error %v", err)
			}
			return nil
		})
		s.Eventually("a later segment can be read", waitTimeout, func(ctx context.Context) error {
			if got := s.fetch(ctx, topic, load.Acknowledged()-1); len(got.RecordBatches) == 0 {
				return fmt.Errorf("no records, and the error code %d", got.ErrorCode)
			}
			return nil
		})
		s.Eventually("verify reports the loss", waitTimeout, func(context.Context) error {
			s.awaitBackup()
			if out, err := s.try(s.from("backup", "verify")...); err == nil || !strings.Contains(out, path.Base(name)) {
				return errors.New(out)
			}
			return nil
		})
		s.refused("--partial", s.from("restore", "--data-dir", filepath.Join(s.Dir, "refused"))...)

		s.Must(s.store.Put(s.Within(waitTimeout), name, content))
		s.check(topic, load.Checker())
		s.awaitComplete()
	})
}

// segments returns the names of the archive's segments, in order.
func (s *suite) segments() []string {
	s.Helper()
	names, err := s.store.Names(s.Within(waitTimeout))
	s.Must(err)
	slices.Sort(names)
	return slices.DeleteFunc(names, func(name string) bool {
		return !strings.HasPrefix(name, catalog.Root) || !strings.HasSuffix(name, ".segment")
	})
}

// fetch asks a single node for the records of partition 0 from an offset on.
func (s *suite) fetch(ctx context.Context, topic string, offset int64) kmsg.FetchResponseTopicPartition {
	s.Helper()
	topics, err := s.Admin.ListTopics(ctx, topic)
	s.Must(err)
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.FetchOffset, partition.PartitionMaxBytes = offset, 1<<20
	req := kmsg.NewPtrFetchRequest()
	req.MinBytes, req.MaxWaitMillis = 1, 500
	req.Topics = []kmsg.FetchRequestTopic{{Topic: topic, TopicID: topics[topic].ID, Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
	resp, err := req.RequestWith(ctx, s.Client.Broker(1))
	s.Must(err)
	return resp.Topics[0].Partitions[0]
}

// TestHangingStore lets the store answer nothing. Only the readers of archived records may wait.
func TestHangingStore(t *testing.T) {
	eachStore(t, slices.DeleteFunc(kinds("seaweedfs"), func(k stores.Kind) bool { return k.Name == "folder" }), func(s *suite) {
		proxy := stores.NewProxy(s, s.store)
		s.store = proxy.Store
		s.Use("", s.options(1, "--backup"))
		s.createTiered("old", 1)
		s.createTiered("new", 1)
		old := s.fill("old", 1, 1000)
		s.AwaitArchived("old")
		proxy.Set(stores.Faults{Hang: true})

		// One fetch asks for both topics, so the local records must not wait for the archived ones.
		both := s.NewClient(s.Brokers, kgo.ConsumeTopics("old", "new"))
		load, read := s.startLoad("new", 1, 1000), map[string]int64{}
		readUntil := func(topic string, records int64) {
			for ctx := s.Within(waitTimeout); read[topic] < records; {
				fetches := both.PollFetches(ctx)
				s.Must(fetches.Err())
				fetches.EachRecord(func(r *kgo.Record) { read[r.Topic]++ })
			}
		}
		readUntil("new", 3000)
		s.Must(s.Cluster.Nodes[0].Stop(waitTimeout))
		s.Must(s.Cluster.Start(s.Within(waitTimeout)))
		s.flowing(load)
		s.Must(load.Stop(s.Within(waitTimeout)))
		readUntil("new", load.Acknowledged())
		if local := s.Offsets(s.Admin.ListLocalLogStartOffsets, "new")[0]; local > 0 || read["old"] > 0 {
			s.Errorf("without the store, %d records have left the disk and %d were read from the archive", local, read["old"])
		}

		proxy.Set(stores.Faults{})
		readUntil("old", old.Acknowledged())
		s.AwaitArchived("new")
		s.check("new", load.Checker())
	})
}

// TestWrongSettings starts nodes with settings that do not fit the archive. Each must end, name the
// reason, and leave the store as it is.
func TestWrongSettings(t *testing.T) {
	eachStore(t, kinds("seaweedfs"), func(s *suite) {
		s.keyFile = s.newKey("key")
		s.Use("", s.options(1, "--backup"))
		s.createTiered("events", 1)
		s.fill("events", 1, 100)
		s.AwaitArchived("events")
		s.Must(s.Cluster.Nodes[0].Stop(waitTimeout))
		before, otherKey, owner := s.objects(), s.newKey("other-key"), s.Cluster.Nodes[0].DataDir
		type wrong struct {
			name, want string
			change     func(*suite)
			dataDir    string // empty: a new node
		}
		cases := []wrong{
			{"another cluster", `is the archive of cluster \S+, and this is cluster`, func(*suite) {}, ""},
			{"wrong key", "is encrypted with the key .* but archive-key-file has", func(s *suite) { s.keyFile = otherKey }, owner},
			{"no key", "is encrypted: set archive-key-file", func(s *suite) { s.keyFile = "" }, owner},
			{"wrong place", "the cluster has an archive, but .* is not it", func(s *suite) { s.store.Location += "-typo" }, owner},
		}
		if s.store.Endpoint == "" {
			cases = append(cases, wrong{"not mounted", "create or mount it", func(s *suite) { s.store.Location += "-typo/balsa" }, ""})
		} else {
			cases = append(cases,
				wrong{"wrong bucket", "(?i)bucket.*not exist|no bucket", func(s *suite) { s.store.Location = "s3://typo/archive" }, ""},
				wrong{"wrong secret", "(?i)secret|credentials", func(s *suite) {
					s.store.Env = append(slices.Clone(s.store.Env), "AWS_SECRET_ACCESS_KEY=wrong")
				}, ""})
		}
		for _, c := range cases {
			s.run(c.name, func(s *suite) {
				c.change(s)
				s.refusedStart(c.dataDir, c.want)
			})
		}
		if !maps.Equal(before, s.objects()) {
			s.Error("the archive has changed")
		}
	})
}

// refusedStart starts a single node that must end with a message.
func (s *suite) refusedStart(dataDir, want string) {
	s.Helper()
	s.prepare(s.options(1, "--backup"))
	n := s.Cluster.Nodes[0]
	if dataDir != "" {
		n.Argv[slices.Index(n.Argv, "--data-dir")+1] = dataDir
	}
	s.Must(n.Start())
	s.Eventually("the node ends", waitTimeout, func(context.Context) error {
		if n.Running() {
			return errors.New("it runs")
		}
		return nil
	})
	message := regexp.MustCompile(`(?m)^balsa: error: .*`).FindString(n.LastLines(5))
	if s.Log(message); n.Stop(time.Second) == nil || !regexp.MustCompile(want).MatchString(message) {
		s.Errorf("want a failure with %q", want)
	}
}
