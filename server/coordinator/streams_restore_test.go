package coordinator

import (
	"testing"

	"balsa/protocol/rules/mirroring"
	"balsa/server/coordinator/group"
	"balsa/server/coordinator/streams"
	"balsa/server/metadata"
)

// The broker creates internal topics itself, past the guard that a restore has to pass.
func TestAStreamsApplicationCannotOrderARestore(t *testing.T) {
	configs := map[string]string{metadata.ConfigRestore: metadata.RestoreOrder{}.String(), "segment.ms": "5"}
	configs[mirroring.ConfigSource] = mirroring.Source{Cluster: "a"}.Config()
	got := createRequest(&group.TopicsTask{Topics: []streams.InternalTopic{{Name: "mine", Configs: configs}}}).Topics[0].Configs
	if len(got) != 1 || got[0].Name != "segment.ms" {
		t.Errorf("configs %+v", got)
	}
}
