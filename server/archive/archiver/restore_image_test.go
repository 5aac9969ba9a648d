package archiver

import (
	"fmt"
	"maps"
	"testing"

	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/metadata/owner"
)

func TestSchedulesAreRestoredOnlyWithTheirQueue(t *testing.T) {
	old := metadata.NewImage()
	for i, name := range []string{"kept", "left"} {
		topic := &metadata.Topic{ID: metadata.TopicID{7, byte(i)}, Name: name}
		old.SetTopic(topic)
		old.SetGroupConfigs(name, map[string]string{"share.schedule.s": "{}", "share.ordering": "key"})
		old.SetOwners(name, map[owner.Key]owner.Owner{owner.OfSchedule("s"): {}})
	}
	image := restoredImage(old, func(t *metadata.Topic) bool { return t.Name == "kept" }, []raft.NodeID{1}, false)
	const want = "map[kept:map[share.ordering:key share.schedule.s:{}] left:map[share.ordering:key]]"
	if got := fmt.Sprint(
		maps.Collect(image.AllGroupConfigs()),
	); got != want || len(maps.Collect(image.AllOwners())) != 1 ||
		len(image.Owners("kept")) != 1 {
		t.Errorf("configs %s, owners %v", got, maps.Collect(image.AllOwners()))
	}
	if len(old.GroupConfigs("left")) != 2 || len(old.Owners("left")) != 1 {
		t.Error("the backup's image has changed")
	}
}

func TestRestoreDropsAReplicationFactorThatItsNodesCannotGive(t *testing.T) {
	old := metadata.NewImage()
	old.Settings[raft.NoNode] = metadata.Settings{"default.replication.factor": "3"}
	for want, nodes := range map[string][]raft.NodeID{"": {1}, "3": {1, 2, 3}} {
		image := restoredImage(old, func(*metadata.Topic) bool { return true }, nodes, false)
		if got := image.Settings[raft.NoNode]["default.replication.factor"]; got != want {
			t.Errorf("on %d nodes: %q, want %q", len(nodes), got, want)
		}
	}
}
