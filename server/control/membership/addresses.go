package membership

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"time"

	"balsa/internal/jsonform"
	"balsa/raft"
	"balsa/server/metadata"
)

// addressesFile has the last known addresses of the other brokers. A starting node applies its
// metadata log only when the metadata has a leader, and that election needs the addresses.
//
// The file is only a copy. A node starts without it, and writes it anew.
const addressesFile = "addresses.json"

const addressesVersion = 1

// addressesRetry is the pause after addressesFile could not be written.
const addressesRetry = 5 * time.Second

// savedAddresses is the content of addressesFile.
type savedAddresses struct {
	Version   int    `json:"version"`
	ClusterID string `json:"cluster_id"`
	// MetadataVersion is the version of the image from which Peers was copied.
	MetadataVersion uint64                 `json:"metadata_version"`
	Peers           map[raft.NodeID]string `json:"peers"`
}

// loadAddresses reads addressesFile. It ignores a file that is missing or unusable.
func (n *Node) loadAddresses() {
	path := filepath.Join(n.settings.DataDir, addressesFile)
	var saved savedAddresses
	b, err := n.fs.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(b, &saved, jsonform.Lenient)
	}
	switch own := n.identity.ClusterID; {
	case err != nil:
	case saved.Version != addressesVersion:
		err = fmt.Errorf("it has format version %d, this balsa reads version %d", saved.Version, addressesVersion)
	case own != "" && own != saved.ClusterID:
		err = fmt.Errorf("it belongs to cluster %s, this node to cluster %s", saved.ClusterID, own)
	default:
		n.book.setSaved(saved)
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		n.logger.Warn("ignoring the saved addresses of the other nodes", "file", path, "err", err)
	}
}

// keepAddresses makes addressesFile follow the metadata until ctx ends.
func (n *Node) keepAddresses(ctx context.Context, watch func() (*metadata.Image, <-chan struct{})) {
	for failed := false; ; {
		image, changed := watch()
		err := n.saveAddresses(image)
		if err != nil && !failed {
			n.logger.Warn("cannot save the addresses of the other nodes, will try again", "err", err)
		}
		var retry <-chan time.Time
		if failed = err != nil; failed {
			retry = time.After(addressesRetry)
		}
		select {
		case <-changed:
		case <-retry:
		case <-ctx.Done():
			return
		}
	}
}

// saveAddresses writes addressesFile if the image has other addresses. It skips an image that is
// older than the file: a starting node goes through those while it applies its log.
func (n *Node) saveAddresses(image *metadata.Image) error {
	before := n.book.lastSaved()
	if image.ClusterID == "" || image.ClusterID == before.ClusterID && image.Version < before.MetadataVersion {
		return nil
	}
	peers := map[raft.NodeID]string{}
	for id, b := range image.Brokers {
		if id != n.id && b.PeerAddress != "" {
			peers[id] = b.PeerAddress
		}
	}
	if maps.Equal(peers, before.Peers) {
		return nil
	}
	saved := savedAddresses{Version: addressesVersion, ClusterID: image.ClusterID, MetadataVersion: image.Version, Peers: peers}
	if err := writeJSON(n.fs, n.settings.DataDir, addressesFile, saved); err != nil {
		return err
	}
	n.book.setSaved(saved)
	return nil
}
