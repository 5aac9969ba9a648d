package metadata

import (
	"strings"

	"balsa/protocol/rules/nodestate"
	"balsa/raft"
)

// Demoted reports whether an operator keeps leaderships off a broker.
func (img *Image) Demoted(id raft.NodeID) bool {
	return strings.EqualFold(strings.TrimSpace(img.BrokerConfigs[id][nodestate.DemoteConfig]), "true")
}

func demoteDef() ConfigDef {
	return ConfigDef{
		Name: nodestate.DemoteConfig, Type: typeBool, Default: "false", Dynamic: true, Hidden: true,
		Doc: "The broker keeps its replicas, but hands its leaderships over. Set by `balsa cluster demote`.",
	}
}
