package server

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/log/batch"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/rules/mirroring"
	"balsa/protocol/tagged"
	"balsa/server/access"
	"balsa/server/config"
	"balsa/test/harness/mirrorclient"
)

// distantMirror is the mirror m in a distantCluster.
type distantMirror struct {
	*distantCluster
	mirrorclient.Topic
}

func newDistantMirror(t *testing.T, nodes ...int32) *distantMirror {
	m := &distantMirror{distantCluster: newDistantCluster(t)}
	m.askAt(3)
	m.must(m.Create(nodes...))
	return m
}

func (m *distantMirror) askAt(node int32) {
	m.Topic = mirrorclient.Topic{TB: m.T, Client: m.nodes[node-1].Client(access.Caller{}), Name: "m"}
}

func (m *distantMirror) state() mirroring.State {
	m.Helper()
	s, err := m.State()
	m.must(err)
	return s
}

// fetch describes the answer to a consumer with read_committed.
func (m *distantMirror) fetch(from int64) string {
	m.Helper()
	req, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	p.FetchOffset, p.PartitionMaxBytes = from, 1<<20
	req.IsolationLevel, req.MinBytes, req.MaxWaitMillis = 1, 1, 100
	req.Topics = []kmsg.FetchRequestTopic{{Topic: "m", Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	got := mirrorclient.Ask[*kmsg.FetchResponse](m.Topic, req).Topics[0].Partitions[0]
	m.must(kerr.ErrorForCode(got.ErrorCode))
	var offsets []batch.Offset
	for raw := got.RecordBatches; len(raw) > 0; {
		h := batch.Batch(raw).Header()
		offsets, raw = append(offsets, h.BaseOffset), raw[h.Length:]
	}
	return fmt.Sprint(offsets, " aborted: ", len(got.AbortedTransactions))
}

func (m *distantMirror) wantFetch(from int64, aborted int, offsets ...int64) {
	m.Helper()
	if got, want := m.fetch(from), fmt.Sprint(offsets, " aborted: ", aborted); got != want {
		m.Errorf("from offset %d: %s, want %s", from, got, want)
	}
}

func (m *distantMirror) moveTo(nodes ...int32) {
	m.Helper()
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{
		{Topic: "m", Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: nodes}}},
	}
	got := mirrorclient.Ask[*kmsg.AlterPartitionAssignmentsResponse](m.Topic, req)
	m.must(kerr.ErrorForCode(got.Topics[0].Partitions[0].ErrorCode))
	time.Sleep(30 * time.Second)
	if p := m.nodes[2].Image().Topic("m").Partitions[0]; len(p.Replicas) != len(nodes) || len(p.Adding) > 0 {
		m.Fatalf("the move to %v has not ended: %+v", nodes, p)
	}
}

func TestMirrorOfHighOffsets(t *testing.T) {
	cases := []struct{ first, start int64 }{{5e9, 0}, {5e9, 5e9}, {1e12, 1e12}}
	if testing.Short() {
		cases = cases[:1]
	}
	for _, c := range cases {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m, first, last := newDistantMirror(t, 1, 2), c.first, c.first+3e9
				m.must(m.Produce(&mirroring.Write{Start: c.start}, mirrorclient.Record(first, 1, "aborted"),
					mirrorclient.Marker(first+1, 1, false), mirrorclient.Record(last, -1, "plain"),
					mirrorclient.Record(last+1, 2, "open")))
				want := m.state()
				if want.Start != c.start || want.End != last+2 || want.Open != 1 || want.Last.Epoch != 140 {
					t.Fatalf("state %+v", want)
				}
				check := func() {
					t.Helper()
					if got := m.state(); got != want {
						t.Errorf("state %+v, want %+v", got, want)
					}
					m.wantFetch(c.start, 1, first, first+1, last)
					m.wantFetch(last-1e9, 0, last)
					if got := m.ListOffset(mirrorclient.Timestamp); got.Offset != first {
						t.Errorf("the first record by time: %+v", got)
					}
				}
				check()
				m.moveTo(3, 1, 2)
				for node := range int32(3) {
					m.restart(node + 1)
				}
				m.askAt(3)
				check()
				m.moveTo(3)
				check()
			})
		})
	}
}

// A write that fails can leave a gap at the end of the log.
func TestFetchBeforeATrailingGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newDistantMirror(t, 1, 2, 3)
		m.must(m.Produce(&mirroring.Write{}, mirrorclient.Record(0, -1, "a")))
		p, err := m.leaderOf("m").manager.Get(m.partitionOf("m").Topic, 0)
		m.must(err)
		epoch, gap := p.Leadership().Epoch, batch.Gap(1, 10)
		gap.Stamp(1, epoch)
		m.must(m.leaderOf("m").manager.Group(p.ID).ProposeBehind(epoch, 1, batch.KindGap, gap).Wait(t.Context()))
		m.wantFetch(0, 0, 0)
		m.wantFetch(1, 0)
		m.wantFetch(5, 0)
		if _, end, err := p.EpochEnd(-1, epoch); end != 11 || err != nil || m.state().End != 11 {
			t.Errorf("the epoch ends at %d: %v", end, err)
		}
		m.must(m.Produce(&mirroring.Write{End: 11}, mirrorclient.Record(11, -1, "b")))
		m.wantFetch(1, 0, 11)
	})
}

// The leader loses its links at some moment between the request and the last commit.
func TestMirrorLosesItsLeader(t *testing.T) {
	step := roundTrip / 2
	if testing.Short() {
		step = 4 * roundTrip
	}
	for after := roundTrip / 2; after <= 4*roundTrip; after += step {
		t.Run(after.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newDistantMirror(t, 1, 2, 3)
				cutLeader := func(during func(mirrorclient.Topic)) {
					leader := int32(m.leaderOf("m").node)
					m.askAt(leader%3 + 1)
					time.AfterFunc(after, func() { m.silent.Store(leader) })
					during(m.Topic)
					time.Sleep(20 * time.Second)
					m.silent.Store(0)
					time.Sleep(20 * time.Second)
				}
				all := []batch.Batch{
					mirrorclient.Record(2, 1, "open"), mirrorclient.Record(4, 2, "open"),
					mirrorclient.Record(6, -1, "a"),
				}
				cutLeader(func(topic mirrorclient.Topic) { _ = topic.Produce(&mirroring.Write{}, all...) })
				end := m.state().End
				copied := func(b batch.Batch) bool { return int64(b.Header().BaseOffset) < end }
				m.must(m.Produce(&mirroring.Write{End: end}, slices.DeleteFunc(all, copied)...))

				m.must(m.Promote(1))
				cutLeader(func(topic mirrorclient.Topic) { _, _ = topic.State() })
				if s := m.state(); s.Phase != mirroring.Promoted || s.End != 7 || s.Open != 2 {
					t.Errorf("state %+v", s)
				}
				m.must(m.Produce(nil, mirrorclient.Record(0, -1, "new")))
				m.wantFetch(0, 2, 2, 4, 6, 7, 8, 9)
			})
		})
	}
}

// Before KIP-890 a producer adds a partition to its transaction without asking its leader.
func TestLocalTransactionLeavesAMirrorAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, id := newDistantMirror(t, 1, 2, 3), "local"
		initialize := func() *kmsg.InitProducerIDResponse {
			req := kmsg.NewPtrInitProducerIDRequest()
			req.TransactionalID, req.TransactionTimeoutMillis = &id, 600_000
			return mirrorclient.Ask[*kmsg.InitProducerIDResponse](m.Topic, req)
		}
		p := initialize()
		m.must(m.Produce(&mirroring.Write{}, mirrorclient.Record(0, p.ProducerID, "open at the source")))
		added := mirrorclient.Ask[*kmsg.AddPartitionsToTxnResponse](m.Topic, &kmsg.AddPartitionsToTxnRequest{
			TransactionalID: id, ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch,
			Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "m", Partitions: []int32{0}}},
		})
		m.must(kerr.ErrorForCode(added.Topics[0].Partitions[0].ErrorCode))
		initialize() // it aborts the transaction
		time.Sleep(time.Second)
		m.must(kerr.ErrorForCode(initialize().ErrorCode))

		m.askAt(int32(m.leaderOf("m").node))
		aborted := mirrorclient.Ask[*kmsg.WriteTxnMarkersResponse](m.Topic, &kmsg.WriteTxnMarkersRequest{
			Markers: []kmsg.WriteTxnMarkersRequestMarker{{
				ProducerID: p.ProducerID,
				Topics:     []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: "m", Partitions: []int32{0}}},
			}},
		}).Markers[0].Topics[0].Partitions[0]
		if s := m.state(); s.End != 1 || s.Open != 1 || aborted.ErrorCode != kerr.PolicyViolation.Code {
			t.Errorf("state %+v, and an operator's marker got code %d", s, aborted.ErrorCode)
		}
	})
}

func TestRightsToAMirror(t *testing.T) {
	c := config.Default()
	c.Listen, c.DataDir, c.Authorize, c.SuperUsers = "127.0.0.1:0", t.TempDir(), true, []string{"User:root"}
	r := roles{t, startServer(t, c, slog.DiscardHandler)}
	as := func(user string) mirrorclient.Topic {
		return mirrorclient.Topic{TB: t, Client: r.server.Client(r.caller(user)), Name: "m"}
	}
	for _, user := range []string{"owner", "mover"} {
		r.allow(user, kmsg.ACLResourceTypeTopic, "m", kmsg.ACLOperationAll)
	}
	r.allow("admin", kmsg.ACLResourceTypeTopic, "m", kmsg.ACLOperationDescribe)
	for _, user := range []string{"admin", "mover"} {
		r.allow(user, kmsg.ACLResourceTypeCluster, "kafka-cluster", kmsg.ACLOperationAlter)
	}
	want := func(what string, got, want error) {
		t.Helper()
		if !errors.Is(got, want) {
			t.Errorf("%s: %v, want %v", what, got, want)
		}
	}
	grow := func(m mirrorclient.Topic, tag bool) error {
		req := &kmsg.CreatePartitionsRequest{Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "m", Count: 2}}}
		if tag {
			req.UnknownTags.Set(tagged.Mirror, nil)
		}
		return kerr.ErrorForCode(mirrorclient.Ask[*kmsg.CreatePartitionsResponse](m, req).Topics[0].ErrorCode)
	}
	for _, step := range []struct {
		name    string
		do      func(mirrorclient.Topic) error
		ofOwner error
	}{
		{"create", func(m mirrorclient.Topic) error { return m.Create(1) }, kerr.TopicAuthorizationFailed},
		{"write", func(m mirrorclient.Topic) error {
			want("produce", as("owner").Produce(nil, mirrorclient.Record(0, -1, "a")), kafkaerr.IsMirror)
			return m.Produce(&mirroring.Write{}, mirrorclient.Record(5, 1, "a"))
		}, kerr.ClusterAuthorizationFailed},
		{"grow", func(m mirrorclient.Topic) error {
			want("grow without the tag", grow(as("mover"), false), kerr.PolicyViolation)
			return grow(m, true)
		}, kerr.ClusterAuthorizationFailed},
		{"promote", func(m mirrorclient.Topic) error { return m.Promote(7) }, kerr.ClusterAuthorizationFailed},
	} {
		want(step.name+" as the topic's owner", step.do(as("owner")), step.ofOwner)
		want(step.name+" without rights to the topic", step.do(as("admin")), kerr.TopicAuthorizationFailed)
		want(step.name, step.do(as("mover")), nil)
	}
	want("produce after the promotion", as("owner").Produce(nil, mirrorclient.Record(0, -1, "a")), nil)

	all := kmsg.NewPtrMetadataRequest()
	all.UnknownTags.Set(tagged.Mirror, nil)
	listed := mirrorclient.Ask[*kmsg.MetadataResponse](as("owner"), all).Topics[0]
	for _, got := range []*mirroring.Topic{as("owner").Describe(), mirroring.TopicOf(&listed.UnknownTags)} {
		if got == nil || got.Cluster != "source" || got.Promoted != 7 {
			t.Errorf("Metadata has %+v", got)
		}
	}
}
