package metastore

import (
	"fmt"

	hraft "github.com/hashicorp/raft"
)

// checkOwn returns an error if the stored metadata is that of another cluster than own, which may be "". Raft
// would not notice, because two clusters use the same indexes and terms.
func (s *Stored) checkOwn(dir, own string, clusterOf func(b []byte, isSnapshot bool) string) error {
	if own == "" {
		return nil
	}
	found := s.founded(own, clusterOf)
	if s.snapshot != nil && (found == "" || found == own) {
		found = clusterOf(s.snapshot.state, true)
	}
	if found == "" || found == own {
		return nil
	}
	return fmt.Errorf("%s has the metadata of cluster %s, but the data directory belongs to cluster %s: "+
		"put this node's own folder back, or move the files away and leave an empty %s, which the other nodes rebuild",
		dir, found, own, File)
}

// founded returns the cluster that the first entries name, or "" if they were trimmed. It prefers own,
// because each of the first leaders may have proposed an id.
func (s *Stored) founded(own string, clusterOf func([]byte, bool) string) (id string) {
	if len(s.entries) == 0 || s.entries[0].Index != 1 {
		return ""
	}
	for _, l := range s.entries {
		if l.Type != hraft.LogCommand {
			continue
		}
		if named := clusterOf(l.Data, false); named == own {
			return own
		} else if id == "" {
			id = named
		}
	}
	return id
}
