package metadata

import (
	"balsa/internal/wire"
	"balsa/raft"
)

// settingsSet replaces the cluster settings that a node declares, or with raft.NoNode those of the cluster.
type settingsSet struct {
	node   raft.NodeID
	values Settings
}

// defaultReplicasSet sets Topic.DefaultReplicas.
type defaultReplicasSet struct {
	topics  []TopicID
	follows bool
}

// topicWithDefaultReplicas is the layout of a TopicCreated with Topic.DefaultReplicas.
type topicWithDefaultReplicas TopicCreated

func (settingsSet) kind() recordKind        { return kindSettingsSet }
func (defaultReplicasSet) kind() recordKind { return kindDefaultReplicasSet }

func (r settingsSet) fields(f *wire.Fields) Record {
	wire.Int(f, &r.node)
	f.StringMap((*map[string]string)(&r.values))
	return r
}

func (r defaultReplicasSet) fields(f *wire.Fields) Record {
	wire.List(f, &r.topics, uint64(len(TopicID{})), func(id *TopicID) { wire.ID(f, id) })
	f.Bool(&r.follows)
	return r
}

func (r topicWithDefaultReplicas) fields(f *wire.Fields) Record {
	created := TopicCreated(r).fields(f).(TopicCreated)
	created.Topic.DefaultReplicas = true
	return created
}
