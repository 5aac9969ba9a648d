package server

import (
	"context"
	"errors"
	"log/slog"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/log/batch"
	"balsa/protocol"
	"balsa/protocol/queue"
	"balsa/server/config"
	"balsa/server/platform"
)

// whileServing runs a server, calls with while it serves, and returns the error of Run.
func whileServing(t *testing.T, s *Server, with func()) error {
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	ended := make(chan error, 1)
	go func() { ended <- s.Run(ctx) }()
	select {
	case err := <-ended:
		return err
	case <-s.Ready():
	}
	<-s.stage.hasAdmin
	with()
	stop()
	return <-ended
}

func TestSecureDirectoryStaysSecure(t *testing.T) {
	c := config.Default()
	c.Secure, c.DataDir, c.Listen, c.SuperUsers = true, t.TempDir(), "127.0.0.1:0", []string{"User:root"}
	run := func(with func(*testFrontEnds)) error {
		d := &testFrontEnds{T: t}
		var err error
		d.server, err = New(c, slog.New(slog.DiscardHandler))
		d.check(err)
		return whileServing(t, d.server, func() { with(d) })
	}
	stayed := func(d *testFrontEnds) {
		d.allowPrefix("ada", "a-")
		if s := d.server; !s.config.Authorize || s.Image().ACLs.Len() != 2 || !s.config.ClientListeners()[0].SASL() {
			t.Errorf("%d ACLs, and the settings %+v", s.Image().ACLs.Len(), s.config.Security)
		}
	}
	err := run(stayed)
	c.Security = config.Default().Security
	if err = errors.Join(err, run(stayed)); err != nil {
		t.Fatal(err)
	}
	c.Explicit = []string{"secure"}
	if err := run(stayed); !errors.Is(err, ErrSettingsChanged) {
		t.Fatalf("with secure: false: %v", err)
	}
	if err := run(func(d *testFrontEnds) {
		if got, want := d.server.health().Unguarded, (protocol.Unguarded{ACLs: 2, Users: 1}); got != want {
			t.Errorf("%+v, want %+v", got, want)
		}
	}); err != nil {
		t.Fatal(err)
	}
}

func TestArchiveAfterTheRetentionIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, archive := t.TempDir(), t.TempDir()
		start := func(retention time.Duration) error {
			s := newInBubble(t, dir, slog.New(slog.DiscardHandler), func(c *config.Config, _ *platform.Platform) {
				c.ArchiveLocation, c.ArchiveAfter, c.RetentionMs = archive, 30*24*time.Hour, retention.Milliseconds()
			})
			return whileServing(t, s, func() {})
		}
		week := time.Duration(config.Default().RetentionMs) * time.Millisecond
		if err := start(week); err == nil || !strings.Contains(err.Error(), "raise log-retention-ms") {
			t.Errorf("with the default retention: %v", err)
		}
		if err := errors.Join(start(52*week), start(week)); err != nil {
			t.Errorf("with a retention that the cluster remembers: %v", err)
		}
	})
}

// The records are beyond the old retention when the node starts with the new file.
func TestDeclaredThingsKeepMoreAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, ctx := t.TempDir(), t.Context()
		start := func(keep time.Duration, spec queue.Spec, with func(*Server)) {
			s := newInBubble(t, dir, slog.New(slog.DiscardHandler))
			spec.Name, spec.TTL = "jobs", keep
			retention := strconv.FormatInt(keep.Milliseconds(), 10)
			s.StartWith(Initial{Queues: []queue.Spec{spec}, Topics: []Topic{
				{Name: "orders", Configs: map[string]string{"retention.ms": retention}},
			}})
			if err := whileServing(t, s, func() { <-s.stage.hasInitial; with(s) }); err != nil {
				t.Fatal(err)
			}
		}
		start(time.Hour, queue.Spec{MaxDeliveries: 2, NoDeadLetters: true}, func(s *Server) {
			for _, topic := range []string{"orders", "jobs"} {
				records := batch.Build([][]byte{{1}}, time.Now().UnixMilli())
				req := &kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 5000, Topics: []kmsg.ProduceRequestTopic{
					{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: records}}},
				}}
				resp, err := req.RequestWith(ctx, s.Client(s.self()))
				if err != nil || resp.Topics[0].Partitions[0].ErrorCode != 0 {
					t.Fatalf("produce to %s: %+v, %v", topic, resp, err)
				}
			}
		})
		time.Sleep(2 * time.Hour)
		kept := func(s *Server) {
			time.Sleep(2 * s.config.RetentionCheck)
			for _, topic := range []string{"orders", "jobs"} {
				req := kmsg.NewPtrListOffsetsRequest()
				req.ReplicaID, req.Topics = -1, []kmsg.ListOffsetsRequestTopic{{
					Topic:      topic,
					Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Timestamp: -2, CurrentLeaderEpoch: -1}},
				}}
				resp, err := req.RequestWith(ctx, s.Client(s.self()))
				if err != nil || resp.Topics[0].Partitions[0].Offset != 0 {
					t.Errorf("the start of %s: %+v, %v", topic, resp, err)
				}
			}
			c := s.resolver.ShareConfig(s.Image(), "jobs", true)
			if c.DeliveryLimit != 9 || c.DeadLetterTopic != "jobs.dead" {
				t.Errorf("the group has %+v", c)
			}
		}
		start(24*time.Hour, queue.Spec{MaxDeliveries: 9, DeadLetters: "jobs.dead"}, kept)
		start(time.Hour, queue.Spec{MaxDeliveries: 2, NoDeadLetters: true}, kept) // a node with the old file
	})
}
