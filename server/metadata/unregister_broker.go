package metadata

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/raft"
)

// unregisterBroker answers UnregisterBroker. The broker gets no more replicas, and its process does
// not register again before it is restarted. As in Kafka, its replicas are not moved. They count as
// down until they are reassigned.
func (d *Decider) unregisterBroker(img *Image, req *kmsg.UnregisterBrokerRequest) Decision {
	resp := req.ResponseKind().(*kmsg.UnregisterBrokerResponse)
	id := raft.NodeID(req.BrokerID)
	// An initial broker has a vote even if it has never registered.
	if !slices.Contains(d.knownBrokers(img), id) {
		f := failf(kerr.BrokerIDNotRegistered, "Broker ID %d is not currently registered", id)
		resp.ErrorCode, resp.ErrorMessage = f.code(), f.text()
		return Decision{Response: resp}
	}
	settings, f := d.settleWithout(img, id)
	if f != nil {
		resp.ErrorCode, resp.ErrorMessage = f.code(), f.text()
		return Decision{Response: resp}
	}
	records := append([]Record{BrokerUnregistered{ID: id}}, settings...)
	// Its configs are removed, too. They are not for a later broker with the same id, and a cordon
	// would keep that one empty.
	for _, key := range sortedKeys(img.BrokerConfigs[id]) {
		records = append(records, ConfigChanged{Scope: ScopeBroker, Broker: id, Key: key})
	}
	return Decision{Records: records, Response: resp}
}
