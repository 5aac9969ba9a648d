package partition

import (
	"path"
	"slices"

	"balsa/raft"
	"balsa/server/metadata"
)

// ephemeralDir is the directory, in the data directory, for the files of ephemeral replicas. Each
// start deletes it. It lies outside LogsDir, so that no release takes these files for a damaged log.
const ephemeralDir = "ephemeral"

// isEphemeral says whether a replica's records need not outlast this process. That holds for an
// exclusive queue, which ends with its connection (docs/internals/adr/0042-exclusive-queues.md). A replica
// that has a directory stays an ordinary one.
func (m *Manager) isEphemeral(r *localReplica, t *metadata.Topic) bool {
	q := m.image.Load().Routing.Queue(t.Name)
	if !q.IsExclusive() || raft.NodeID(q.Exclusive.Process.Node) != m.Node ||
		!slices.Equal(t.Partitions[r.id.Partition].Replicas, []raft.NodeID{m.Node}) {
		return false
	}
	exists, err := m.FS.Exists(r.dir)
	return !exists && err == nil
}

func (m *Manager) ephemeralPath(id raft.GroupID) string {
	return path.Join(m.Dir, ephemeralDir, id.String())
}
