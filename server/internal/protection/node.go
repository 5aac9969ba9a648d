package protection

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"

	"balsa/internal/platform"
	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server/cluster"
	"balsa/server/clusterca"
	"balsa/server/config"
)

// fileName is the copy of the protections in the data directory.
const fileName = "protections.json"

// stored is the content of that file.
type stored struct {
	Node    cluster.Settings `json:"node"` // as the node has declared them last
	Cluster cluster.Settings `json:"cluster"`
}

// Node has the protections of one process.
type Node struct {
	// Declared are the protections that the node declares to its cluster.
	Declared cluster.Settings

	fs       vfs.FS
	config   config.Config // as it runs
	inEffect cluster.Settings
	stored   *stored // nil: the directory is new, or of an earlier release
}

// Open reads the protections that a data directory remembers, and gives them to the configuration. It writes
// nothing.
func Open(fsys vfs.FS, c *config.Config) (*Node, error) {
	n := &Node{fs: fsys}
	var before stored
	path := filepath.Join(c.DataDir, fileName)
	text, err := fsys.ReadFile(path)
	if err == nil {
		if err := json.Unmarshal(text, &before); err != nil {
			return nil, fmt.Errorf("%s is damaged: %w. Delete it, and start the node with all its settings", path, err)
		}
		n.stored = &before
	} else if !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read data directory: %w", err)
	} else if hasCA, _ := fsys.Exists(clusterca.In(c.DataDir).CAFile()); hasCA {
		before.Node = cluster.Settings{cluster.SettingSecure: on}
	}
	n.Declared = declare(*c, before.Node)
	n.inEffect = inEffect(n.Declared, before.Cluster)
	if err := apply(c, n.Declared, n.inEffect); err != nil {
		return nil, err
	}
	n.config = *c
	return n, nil
}

// ErrChanged means that the cluster's protections are not those with which the node has started. The data
// directory has the new ones.
var ErrChanged = errors.New("the node must start again to follow the settings of its cluster")

// Follow stores the protections of an image that has this process's registration. The error is ErrChanged if
// the node must not go on as it is. It is not safe for concurrent use.
func (n *Node) Follow(image *cluster.Image) error {
	next := stored{Node: n.Declared, Cluster: only(image.Settings[raft.NoNode])}
	if n.stored == nil {
		if err := n.checkUndecided(image, next.Cluster); err != nil {
			return err
		}
	}
	if n.stored == nil || !maps.Equal(n.stored.Node, next.Node) || !maps.Equal(n.stored.Cluster, next.Cluster) {
		if err := write(n.fs, n.config.DataDir, next); err != nil {
			return err
		}
		n.stored = &next
	}
	if !maps.Equal(n.inEffect, inEffect(n.Declared, next.Cluster)) {
		return ErrChanged
	}
	return nil
}

// Watch calls Follow for each new image. It returns the first ErrChanged, or nil when ctx ends. If the file
// cannot be written, the node keeps its protections, and tries again with the next image.
func (n *Node) Watch(ctx context.Context, watch func() (*cluster.Image, <-chan struct{})) error {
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
// whether that is intended. Earlier releases and their backups have not stored the protections.
var ErrUndecided = errors.New("this cluster may have been closed to strangers")

func (n *Node) checkUndecided(image *cluster.Image, ofCluster cluster.Settings) error {
	secure, saysSecure := n.Declared[cluster.SettingSecure]
	undecided := func(name string) bool {
		_, declared := n.Declared[name]
		_, decided := ofCluster[name]
		return !declared && !decided && (!saysSecure || secure != "")
	}
	switch c := &n.config; {
	case len(image.SCRAM) > 0 && !hasLogin(c.ClientListeners()) && !c.Secure && !c.Authorize &&
		undecided(cluster.SettingLogin):
		return fmt.Errorf("%w: it has users, but this node asks for no login. Start it with secure or "+
			"sasl-mechanisms. %s", ErrUndecided, openRemedy)
	case image.ACLs.Len() > 0 && !c.Secure && !c.Authorize && undecided(cluster.SettingAuthorize):
		return fmt.Errorf("%w: it has ACLs, but this node would ignore them. Start it with secure or authorize. %s",
			ErrUndecided, openRemedy)
	}
	return nil
}

// Restore gives a restored data directory the protections of its metadata. It writes nothing for a backup of
// an earlier release.
func Restore(fsys vfs.FS, dataDir string, image *cluster.Image) error {
	ofCluster := only(image.Settings[raft.NoNode])
	if _, decided := ofCluster[cluster.SettingLogin]; !decided {
		return nil
	}
	return write(fsys, dataDir, stored{Cluster: ofCluster})
}

func write(fsys vfs.FS, dataDir string, s stored) error {
	text, err := json.Marshal(s, json.Deterministic(true))
	if err != nil {
		return err
	}
	return platform.ReplaceFile(fsys, filepath.Join(dataDir, fileName), text)
}
