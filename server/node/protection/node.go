package protection

import (
	"bytes"
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"sync"

	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server/auth/clusterca"
	"balsa/server/config"
	"balsa/server/metadata"
	"balsa/server/platform"
)

// fileName is the copy of the protections in the data directory.
const fileName = "protections.json"

// stored is the content of that file.
type stored struct {
	Node    metadata.Settings `json:"node"` // as the node has declared them last
	Cluster metadata.Settings `json:"cluster"`
	// Opened says that the node has had secure: false at some start.
	Opened bool `json:"opened,omitzero"`
	// TLS names the tlsSettings that the node has had at its last start.
	TLS []string `json:"tls,omitempty"`
	// Pending has the node's other cluster settings by name, until the cluster remembers them.
	Pending map[string]jsontext.Value `json:"pending,omitzero"`
}

// Node has the protections of one process.
type Node struct {
	// Declared are the protections that the node declares to its cluster.
	Declared metadata.Settings

	fs       vfs.FS
	config   config.Config // as it runs
	inEffect metadata.Settings
	opened   bool
	tls      []string
	pending  map[string]jsontext.Value

	mu   sync.Mutex // guards text, and serializes the writes of the file
	text []byte
}

// Open reads the protections that a data directory remembers, and gives them to the configuration. It writes
// nothing.
func Open(fsys vfs.FS, c *config.Config) (*Node, error) {
	var before stored
	path := filepath.Join(c.DataDir, fileName)
	text, err := fsys.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read data directory: %w", err)
	}
	if err == nil {
		if err = json.Unmarshal(text, &before); err == nil {
			err = fillPending(c, before.Pending)
		}
		if err != nil {
			return nil, fmt.Errorf("%s is damaged: %w. Delete it, and start the node with all its settings", path, err)
		}
	}
	if _, decided := before.Cluster[metadata.SettingLogin]; !decided && !before.Opened {
		// The directory may be secure without the file.
		if hasCA, _ := fsys.Exists(clusterca.In(c.DataDir).CAFile()); hasCA {
			before.Node = maps.Collect(maps.All(before.Node))
			before.Node[metadata.SettingSecure] = on
		}
	}
	n := &Node{Declared: declare(*c, before.Node), fs: fsys, pending: pendingOf(c), text: text}
	n.inEffect = inEffect(n.Declared, before.Cluster)
	n.opened = before.Opened || n.Declared.SaysOff(metadata.SettingSecure)
	if err := apply(c, n.Declared, n.inEffect); err != nil {
		return nil, err
	}
	if n.tls, err = checkTLS(c, before.TLS); err != nil {
		return nil, err
	}
	n.config = *c
	return n, nil
}

// ErrChanged means that the cluster's protections are not those with which the node has started. The data
// directory has the new ones.
var ErrChanged = errors.New("the node must start again to follow the settings of its cluster")

// Start is Follow for the first image that has this process's registration. It may also return ErrUndecided.
func (n *Node) Start(image *metadata.Image) error {
	if err := n.checkUndecided(image); err != nil {
		return err
	}
	return n.Follow(image)
}

// Follow stores the protections of an image that has this process's registration. The error is ErrChanged if
// the node must not go on as it is.
func (n *Node) Follow(image *metadata.Image) error {
	return n.store(image.Settings[raft.NoNode], !image.Remembers())
}

// Join is Follow for the settings of a cluster that the node is about to join. A node that cannot follow them
// must not register, or it would get replicas that it never opens.
func (n *Node) Join(ofCluster metadata.Settings) error {
	// A refusal stores nothing, because the node may have been sent to the wrong cluster.
	if err := apply(new(n.config), n.Declared, inEffect(n.Declared, ofCluster)); err != nil {
		return err
	}
	return n.store(ofCluster, true)
}

// store writes the file if it changes. pending says that the cluster does not have this node's settings yet.
func (n *Node) store(ofCluster metadata.Settings, pending bool) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	next := stored{Node: n.Declared, Cluster: only(ofCluster), Opened: n.opened, TLS: n.tls}
	if pending {
		next.Pending = n.pending
	}
	text, err := json.Marshal(next, json.Deterministic(true))
	if err == nil && !bytes.Equal(text, n.text) {
		err = platform.ReplaceFile(n.fs, filepath.Join(n.config.DataDir, fileName), text)
	}
	if err != nil {
		return err
	}
	if n.text = text; !maps.Equal(n.inEffect, inEffect(n.Declared, next.Cluster)) {
		return ErrChanged
	}
	return nil
}

// Watch calls Follow for each new image. It returns the first ErrChanged, or nil when ctx ends. If the file
// cannot be written, the node keeps its protections, and tries again with the next image.
func (n *Node) Watch(ctx context.Context, watch func() (*metadata.Image, <-chan struct{})) error {
	for {
		image, changed := watch()
		if err := n.Follow(image); errors.Is(err, ErrChanged) {
			return err
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil
		}
	}
}

// ErrUndecided means that the data has users or ACLs, which the node would ignore, and that nothing tells
// whether that is intended. A data directory or a backup may lack the stored protections.
var ErrUndecided = errors.New("this cluster may have been closed to strangers")

func (n *Node) checkUndecided(image *metadata.Image) error {
	undecided := func(name string) bool {
		_, declared := n.Declared[name]
		_, decided := image.Settings[raft.NoNode][name]
		return !declared && !decided && !n.opened
	}
	switch c := &n.config; {
	case len(image.SCRAM) > 0 && !c.HasLogins() && undecided(metadata.SettingLogin):
		return fmt.Errorf("%w: it has users, but this node asks for no login. Start it with secure or "+
			"sasl-mechanisms. %s", ErrUndecided, openRemedy)
	case image.ACLs.Len() > 0 && !c.Secure && !c.Authorize && undecided(metadata.SettingAuthorize):
		return fmt.Errorf("%w: it has ACLs, but this node would ignore them. Start it with secure or authorize. %s",
			ErrUndecided, openRemedy)
	}
	return nil
}

// Restore gives a restored data directory the protections of its metadata. The restore has checked
// the retention with the settings in c. So the directory remembers those until the node has declared them.
func Restore(fsys vfs.FS, c *config.Config, image *metadata.Image) error {
	n := Node{Declared: declare(*c, nil), fs: fsys, config: *c, pending: pendingOf(c)}
	n.inEffect = inEffect(n.Declared, image.Settings[raft.NoNode])
	return n.store(image.Settings[raft.NoNode], true)
}
