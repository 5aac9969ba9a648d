package main

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/test/harness"
)

func TestHealth(t *testing.T) {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(3, "a"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	p := &peer{brokers: cluster.ListenAddrs(), cluster: &harness.Cluster{Nodes: []*harness.Node{{ID: 0}}}}
	check := func(topics ...string) error {
		h, err := p.newHealth(topics, 3)
		if err != nil {
			t.Fatal(err)
		}
		defer h.close()
		return h.check(t.Context())
	}
	if err := check("a"); err != nil {
		t.Errorf("a healthy topic: %v", err)
	}
	if err := check("a", "missing"); err == nil || !strings.Contains(err.Error(), "3 of 6") {
		t.Errorf("a missing topic: %v", err)
	}
	cluster.ControlKey(int16(kmsg.ListOffsets), func(request kmsg.Request) (kmsg.Response, error, bool) {
		response := request.ResponseKind().(*kmsg.ListOffsetsResponse)
		response.Topics = []kmsg.ListOffsetsResponseTopic{{
			Topic: "a", Partitions: []kmsg.ListOffsetsResponseTopicPartition{{ErrorCode: kerr.NotLeaderForPartition.Code}},
		}}
		return response, nil, true
	})
	if err := check("a"); !errors.Is(err, kerr.NotLeaderForPartition) {
		t.Errorf("a leader that only the metadata knows: %v", err)
	}
}

func TestReplicated(t *testing.T) {
	m := &kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{{Partitions: []kmsg.MetadataResponseTopicPartition{
		{Leader: 1, ISR: []int32{1, 2, 3}}, {Leader: 1, ISR: []int32{1, 2}}, {Leader: -1, ISR: []int32{1, 2, 3}},
	}}}}
	if got := replicated(m, 3); got != 1 {
		t.Errorf("got %d, want 1", got)
	}
}
