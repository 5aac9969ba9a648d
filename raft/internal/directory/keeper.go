package directory

import (
	"time"

	"balsa/internal/wire"
)

// Store keeps the roster and the stamps on disk.
type Store interface {
	// Read decodes the value of a key. It leaves m unchanged if there is no such key.
	Read(key string, m wire.Message) error
	// Write stores values atomically and durably.
	Write(values Values) error
}

// Config configures a Keeper.
type Config struct {
	Node        int32
	Incarnation uint64 // of this process
	NewID       ID     // for a directory that has none yet; random and odd
	Store       Store
	Folders     [folders]Folder
	HasPeers    bool
	// Cluster returns the id of the node's cluster, or "". LearnsCluster says that it will have one.
	Cluster       func() string
	LearnsCluster bool
	// StrangerTimeout is how long the objection of a silent caller lasts, see dropStrangers.
	StrangerTimeout time.Duration

	// Judged is called whenever the refusal may have changed. began says that it has just begun.
	Judged func(began bool)
	// PeerRefused is called when a peer has shown a directory that is refused.
	PeerRefused func(node int32)
	// PeerReplaced is called when the roster has got another directory for a node.
	PeerReplaced func(node int32)
}

// Keeper has the roster and the stamps of one node, and the objections of its peers. All methods are
// safe for concurrent use.
type Keeper struct {
	Config
	roster     *rosterStore
	stamps     stampStore
	objections objections
	folders    [folders]stampedFolder
}

// Open reads the roster and the stamps. The directory may be refused already, which it does not report.
func Open(c Config) (k *Keeper, err error) {
	k = &Keeper{Config: c}
	self := func() Node { return Node{k.Cluster(), k.Node} }
	if k.roster, err = openRosterStore(self, c.Store, c.NewID, k.weighObjections); err != nil {
		return nil, err
	}
	if err := k.openFolders(); err != nil {
		return nil, err
	}
	k.objections.by = map[int32]objection{}
	k.updateRefusal()
	return k, k.openStamps()
}

// Reset turns a directory into a new one with the given id, which joins its cluster. No Keeper may use it.
func Reset(stable Store, id ID) error {
	values := (&stamps{}).encoded()
	values[rosterKey] = wire.Append(nil, &Roster{ID: id, State: Joining})
	return stable.Write(values)
}
