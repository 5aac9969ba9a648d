package handler

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/server/partition"
)

// Each thing that a request names is answered once, however often it is named.

func TestDescribeConfigsOnce(t *testing.T) {
	w := newWorld(t)
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Version = 4
	for i := range 60_000 {
		r := kmsg.NewDescribeConfigsRequestResource()
		r.ResourceType, r.ResourceName = kmsg.ConfigResourceTypeGroupConfig, "g"
		r.ConfigNames = []string{[]string{"consumer.session.timeout.ms", "consumer.heartbeat.interval.ms"}[i%2]}
		req.Resources = append(req.Resources, r)
	}
	resp := ask[*kmsg.DescribeConfigsResponse](w, req)
	if len(resp.Resources) != 1 || len(resp.Resources[0].Configs) != 2 {
		t.Errorf("%d resources are described", len(resp.Resources))
	}
}

// If a resource is named twice, the answer has the configs of both lists. An empty list means all
// configs, as null does.
func TestDescribeConfigsMergesNames(t *testing.T) {
	const one = "consumer.session.timeout.ms"
	for _, test := range []struct {
		first, second []string
		all           bool
	}{
		{[]string{one}, []string{one}, false},
		{[]string{one}, []string{}, true},
		{[]string{}, []string{one}, true},
		{nil, []string{one}, true},
		{[]string{one}, nil, true},
	} {
		w := newWorld(t)
		req := kmsg.NewPtrDescribeConfigsRequest()
		req.Version = 4
		for _, names := range [][]string{test.first, test.second} {
			r := kmsg.NewDescribeConfigsRequestResource()
			r.ResourceType, r.ResourceName, r.ConfigNames = kmsg.ConfigResourceTypeGroupConfig, "g", names
			req.Resources = append(req.Resources, r)
		}
		resp := ask[*kmsg.DescribeConfigsResponse](w, req)
		if n := len(resp.Resources[0].Configs); (n > 1) != test.all {
			t.Errorf("%q and %q: %d configs", test.first, test.second, n)
		}
	}
}

func TestDescribeConfigsLimit(t *testing.T) {
	w := newWorld(t)
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Version = 4
	for i := range 60_000 {
		r := kmsg.NewDescribeConfigsRequestResource()
		r.ResourceType, r.ResourceName = kmsg.ConfigResourceTypeGroupConfig, string(rune('a'+i%26))+string(rune(0x4e00+i/26))
		req.Resources = append(req.Resources, r)
	}
	resp := ask[*kmsg.DescribeConfigsResponse](w, req)
	described := 0
	for _, r := range resp.Resources {
		if described += configsSize(r.Configs); r.ErrorCode != 0 && r.ErrorCode != kerr.MessageTooLarge.Code {
			t.Fatalf("%s: error code %d", r.ResourceName, r.ErrorCode)
		}
	}
	if last := resp.Resources[len(resp.Resources)-1]; described > maxDescribedBytes+1<<20 || last.ErrorCode == 0 {
		t.Errorf("%d bytes are described", described)
	}
}

func TestDescribeProducersOnce(t *testing.T) {
	w := newWorld(t)
	w.replica(idT, 0).producers = []partition.ProducerState{{ProducerID: 1}}
	req := kmsg.NewPtrDescribeProducersRequest()
	for range 2 {
		rt := kmsg.NewDescribeProducersRequestTopic()
		rt.Topic, rt.Partitions = "t", []int32{0, 0, 1, 0}
		req.Topics = append(req.Topics, rt)
	}
	resp := ask[*kmsg.DescribeProducersResponse](w, req)
	if first, second := len(resp.Topics[0].Partitions), len(resp.Topics[1].Partitions); first != 2 || second != 0 {
		t.Errorf("%d and %d partitions are described", first, second)
	}
}

func TestFindCoordinatorOnce(t *testing.T) {
	w := newWorld(t)
	req := kmsg.NewPtrFindCoordinatorRequest()
	req.Version, req.CoordinatorKeys = 4, []string{"g", "g", "h", "g"}
	if n := len(ask[*kmsg.FindCoordinatorResponse](w, req).Coordinators); n != 2 {
		t.Errorf("%d coordinators are named", n)
	}
}

func TestMarkersLimit(t *testing.T) {
	w := newWorld(t)
	req := kmsg.NewPtrWriteTxnMarkersRequest()
	req.Version = 1
	m := kmsg.NewWriteTxnMarkersRequestMarker()
	m.Topics = []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: "t", Partitions: make([]int32, maxMarkers+1)}}
	req.Markers = append(req.Markers, m)
	resp := ask[*kmsg.WriteTxnMarkersResponse](w, req)
	if code := resp.Markers[0].Topics[0].Partitions[0].ErrorCode; code != kerr.InvalidRequest.Code || len(w.markers) != 0 {
		t.Errorf("code %d, %d markers are written", code, len(w.markers))
	}
}
