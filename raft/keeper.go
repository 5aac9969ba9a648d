package raft

import (
	"time"

	"balsa/internal/wire"
)

// directoryStore keeps the roster and the stamps on disk.
type directoryStore interface {
	// readDirectory decodes the value of a key. It leaves m unchanged if there is no such key.
	readDirectory(key string, m wire.Message) error
	// writeDirectory stores values atomically and durably.
	writeDirectory(values directoryValues) error
}

// keeperConfig configures a keeper.
type keeperConfig struct {
	node        int32
	incarnation uint64      // of this process
	newID       directoryID // for a directory that has none yet; random and odd
	stable      directoryStore
	hasPeers    bool
	// cluster returns the id of the node's cluster, or "". learnsCluster says that it will have one.
	cluster       func() string
	learnsCluster bool
	// strangerTimeout is how long the objection of a silent caller lasts, see dropStrangers.
	strangerTimeout time.Duration

	// judged is called whenever the refusal may have changed. began says that it has just begun.
	judged func(began bool)
	// peerRefused is called when a peer has shown a directory that is refused.
	peerRefused func(node int32)
	// peerReplaced is called when the roster has got another directory for a node.
	peerReplaced func(node int32)
}

// keeper has the roster and the stamps of one node, and the objections of its peers. All methods are
// safe for concurrent use.
type keeper struct {
	keeperConfig
	roster     *rosterStore
	stamps     stampStore
	objections objections
}

// openKeeper reads the roster and the stamps. The directory may be refused already, which it does not report.
func openKeeper(c keeperConfig) (k *keeper, err error) {
	k = &keeper{keeperConfig: c}
	self := func() clusterNode { return clusterNode{k.cluster(), k.node} }
	if k.roster, err = openRosterStore(self, c.stable, c.newID, k.weighObjections); err != nil {
		return nil, err
	}
	o := &k.objections
	o.by, o.replaced, o.forgot = map[int32]objection{}, make(chan struct{}), make(chan struct{})
	k.updateRefusal()
	return k, k.openStamps()
}

// resetDirectory turns a directory into a new one with the given id, which joins its cluster. No keeper may use it.
func resetDirectory(stable directoryStore, id directoryID) error {
	values := (&stamps{}).encoded()
	values[rosterKey] = wire.Append(nil, &roster{id: id, state: directoryJoining})
	return stable.writeDirectory(values)
}
