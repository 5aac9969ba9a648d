package metadata

import (
	"fmt"

	"balsa/internal/invariant"
	"balsa/internal/wire"
	"balsa/raft"
)

// recordVersion is the layout version of almost all records.
const recordVersion = 1

// endpointsVersion is the layout version of a BrokerRegistered with endpoints.
const endpointsVersion = 2

// defaultReplicasVersion is the layout version of a TopicCreated with Topic.DefaultReplicas.
const defaultReplicasVersion = 2

// layout is a Record with its encoding. fields writes the record's body, or reads the body into a
// copy of the receiver. It returns the record.
type layout interface{ fields(f *wire.Fields) Record }

// layoutOf returns the zero record of a kind and version; nil if this release does not know them.
func layoutOf(kind recordKind, version byte) layout {
	if kind == kindBrokerRegistered && version == endpointsVersion {
		return brokerWithEndpoints{}
	}
	if kind == kindTopicCreated && version == defaultReplicasVersion {
		return topicWithDefaultReplicas{}
	}
	layouts := [...]layout{
		kindClusterIDSet:         ClusterIDSet{},
		kindBrokerRegistered:     BrokerRegistered{},
		kindTopicCreated:         TopicCreated{},
		kindTopicDeleted:         TopicDeleted{},
		kindPartitionsAdded:      PartitionsAdded{},
		kindConfigChanged:        ConfigChanged{},
		kindProducerIDsAllocated: ProducerIDsAllocated{},
		kindPartitionChanged:     PartitionChanged{},
		kindBrokerUnregistered:   BrokerUnregistered{},
		kindFeatureSet:           FeatureSet{},
		kindQuotaChanged:         QuotaChanged{},
		kindACLsCreated:          ACLsCreated{},
		kindACLsDeleted:          ACLsDeleted{},
		kindSCRAMChanged:         SCRAMChanged{},
		kindTokenSet:             TokenSet{},
		kindTokenDeleted:         TokenDeleted{},
		kindOwnerChanged:         ownerChanged{},
		kindRoutingChanged:       routingChanged{},
		kindSettingsSet:          settingsSet{},
		kindDefaultReplicasSet:   defaultReplicasSet{},
	}
	if version != recordVersion || int(kind) >= len(layouts) {
		return nil
	}
	return layouts[kind]
}

func versionOf(r Record) byte {
	if b, ok := r.(BrokerRegistered); ok && len(b.Broker.Endpoints) > 0 {
		return endpointsVersion
	}
	if created, ok := r.(TopicCreated); ok && created.Topic.DefaultReplicas {
		return defaultReplicasVersion
	}
	return recordVersion
}

// leastRecordBytes is the size of the smallest record: kind, version, length.
const leastRecordBytes = 3

// appendRecords appends the number of records and then, for each, its kind, version, length and
// body.
func appendRecords(dst []byte, records []Record) []byte {
	e := wire.Encoder{B: dst}
	e.Uvarint(uint64(len(records)))
	var body wire.Encoder
	f := body.Fields()
	for _, r := range records {
		l, ok := r.(layout)
		invariant.Check(ok, "unknown record %T", r)
		version := versionOf(r)
		if b, ok := r.(BrokerRegistered); ok && version == endpointsVersion {
			l = brokerWithEndpoints(b)
		}
		body.B = body.B[:0]
		l.fields(f)
		e.U8(byte(r.kind()))
		e.U8(version)
		e.Bytes(body.B)
	}
	return e.B
}

// decodeRecords is the inverse of appendRecords. An unknown kind or version is an error: if a
// broker skipped a record, its image would differ from the others'.
func decodeRecords(b []byte) ([]Record, error) {
	d := wire.Decoder{B: b}
	var body wire.Decoder
	f := body.Fields()
	n := d.Count(leastRecordBytes)
	records := make([]Record, 0, n)
	for i := range n {
		kind, version := recordKind(d.U8()), d.U8()
		body.B = d.Take(d.Uvarint())
		if d.Err != nil {
			return nil, fmt.Errorf("record %d of %d: %w", i, n, d.Err)
		}
		l := layoutOf(kind, version)
		if l == nil {
			return nil, fmt.Errorf("record %d of %d: version %d of kind %d is not known to this release", i, n, version, kind)
		}
		r := l.fields(f)
		if err := body.End(); err != nil {
			return nil, fmt.Errorf("record %d of %d, kind %d: %w", i, n, kind, err)
		}
		records = append(records, r)
	}
	return records, d.End()
}

func (r ClusterIDSet) fields(f *wire.Fields) Record {
	f.Str(&r.ID)
	return r
}

func (r BrokerRegistered) fields(f *wire.Fields) Record {
	b := &r.Broker
	wire.Int(f, &b.ID)
	wire.ID(f, &b.Incarnation)
	f.Str(&b.Host)
	wire.Int(f, &b.Port)
	f.Str(&b.PeerAddress)
	f.Str(&b.Rack)
	return r
}

func (r TopicCreated) fields(f *wire.Fields) Record {
	wire.ID(f, &r.Topic.ID)
	f.Str(&r.Topic.Name)
	partitionsFields(f, &r.Topic.Partitions)
	f.StringMap(&r.Topic.Configs)
	return r
}

func (r TopicDeleted) fields(f *wire.Fields) Record {
	wire.ID(f, &r.ID)
	return r
}

func (r PartitionsAdded) fields(f *wire.Fields) Record {
	wire.ID(f, &r.Topic)
	wire.Int(f, &r.First)
	partitionsFields(f, &r.Partitions)
	return r
}

// partitionsFields is the layout of new partitions, which have only replicas.
func partitionsFields(f *wire.Fields, partitions *[]Partition) {
	wire.List(f, partitions, 1, func(p *Partition) {
		wire.List(f, &p.Replicas, 1, func(id *raft.NodeID) { wire.Int(f, id) })
	})
}

func (r ConfigChanged) fields(f *wire.Fields) Record {
	wire.Byte(f, &r.Scope)
	switch r.Scope {
	case ScopeTopic:
		wire.ID(f, &r.Topic)
	case ScopeBroker:
		wire.Int(f, &r.Broker)
	case ScopeGroup:
		f.Str(&r.Group)
	case ScopeClientMetrics:
		f.Str(&r.Subscription)
	default:
		invariant.Check(f.Reading(), "config of unknown scope %d", r.Scope)
		f.Fail(fmt.Errorf("config of unknown scope %d", r.Scope))
	}
	f.Str(&r.Key)
	wire.Pointer(f, &r.Value, f.Str)
	return r
}

func (r ProducerIDsAllocated) fields(f *wire.Fields) Record {
	wire.Int(f, &r.Next)
	return r
}

func (r PartitionChanged) fields(f *wire.Fields) Record {
	p := &r.Partition
	wire.ID(f, &r.Topic)
	wire.Int(f, &r.Number)
	wire.Int(f, &p.Epoch)
	for _, nodes := range []*[]raft.NodeID{&p.Replicas, &p.Adding, &p.Removing} {
		wire.ListOrNil(f, nodes, 1, func(id *raft.NodeID) { wire.Int(f, id) })
	}
	if err := p.check(); err != nil {
		f.Fail(err)
	}
	return r
}

func (r BrokerUnregistered) fields(f *wire.Fields) Record {
	wire.Int(f, &r.ID)
	return r
}

func (r FeatureSet) fields(f *wire.Fields) Record {
	f.Str(&r.Name)
	wire.Int(f, &r.Level)
	return r
}
