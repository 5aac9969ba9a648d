package metadata

import (
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/protocol/rules/nodestate"
	"balsa/raft"
)

// CordonConfig is the dynamic broker config that keeps new replicas away from a broker (KIP-1066).
const CordonConfig = "cordoned.log.dirs"

// Cordoned reports whether a broker gets new replicas only by manual assignment.
func (img *Image) Cordoned(id raft.NodeID) bool {
	return strings.TrimSpace(img.BrokerConfigs[id][CordonConfig]) != ""
}

// cordonDef returns the definition of CordonConfig. The only value that cordons is *, because a
// broker has one log directory.
func cordonDef() ConfigDef {
	return ConfigDef{
		Name: CordonConfig, Type: typeList, Dynamic: true,
		Doc: "* cordons the broker: it keeps what it has and gets no new replicas, except those assigned by hand. Single directories cannot be named, because a broker has only one.",
		check: func(value string) error {
			switch items := splitList(value); {
			case len(items) > 1:
				return errors.New("When cordoned.log.dirs is set to *, it must not contain other values") //nolint:staticcheck // shown to clients as Kafka words it
			case len(items) == 1 && items[0] != "*":
				return errors.New("a broker has one log directory: only * is allowed")
			}
			return nil
		},
	}
}

// checkCordon refuses to cordon all brokers at once, as Kafka does, or to demote them.
func checkCordon(broker raft.NodeID, configs map[string]string) *failure {
	for _, name := range []string{CordonConfig, nodestate.DemoteConfig} {
		if _, set := configs[name]; set && broker == raft.NoNode {
			return failf(kerr.InvalidRequest,
				"Cannot update these configs at default cluster level, broker id must be specified: [%s]", name)
		}
	}
	return nil
}
