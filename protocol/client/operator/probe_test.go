package operator

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The other nodes name a leader that has stepped down until it has a successor.
func TestLeaderMustConfirmItsPartition(t *testing.T) {
	view := func(leader int32) *kmsg.MetadataResponse {
		p := kmsg.MetadataResponseTopicPartition{Leader: leader, Replicas: []int32{1, 2}, ISR: []int32{1, 2}}
		return &kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{
			{Topic: new("t"), Partitions: []kmsg.MetadataResponseTopicPartition{p}},
		}}
	}
	for name, c := range map[string]struct {
		views   []*kmsg.MetadataResponse
		healthy bool
	}{
		"both agree":             {[]*kmsg.MetadataResponse{view(2), view(2)}, true},
		"it has handed over":     {[]*kmsg.MetadataResponse{view(2), view(1)}, true},
		"a follower is not told": {[]*kmsg.MetadataResponse{view(-1), view(2)}, true},
		"it has stepped down":    {[]*kmsg.MetadataResponse{view(2), view(-1)}, false},
	} {
		h := Health{Nodes: []Node{{ID: 1}, {ID: 2}}}
		h.check("t", &view(2).Topics[0].Partitions[0], false)
		h.checkLeaders(c.views)
		if h.Judge(2); h.Healthy != c.healthy || h.Healthy != (len(h.Troubled) == 0) {
			t.Errorf("%s: %v, %+v", name, h.Problems, h.Troubled)
		}
	}
}
