package membership

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"testing"

	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server/config"
	"balsa/server/metadata"
	"balsa/server/node/peer"
)

// TestJoinIsRefused: a broker can only join the cluster to which its data belongs, and only under
// an unused id.
func TestJoinIsRefused(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	host, err := raft.NewHost(raft.HostConfig{
		Node: 1, Dir: t.TempDir(), Listener: listener, Logger: slog.New(slog.DiscardHandler),
		Dial: func(context.Context, raft.NodeID, int) (net.Conn, error) { return nil, raft.ErrUnreachable },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer host.Close()
	image := metadata.NewImage()
	image.ClusterID = "here"
	image.Brokers[1] = metadata.Broker{ID: 1, PeerAddress: "one:1"}
	image.Brokers[3] = metadata.Broker{ID: 3, PeerAddress: "three:1"}
	j := &joins{
		node: 1, address: "one:1", host: host, image: func() *metadata.Image { return image },
		leader: func() raft.NodeID { return 1 }, cluster: func() string { return image.ClusterID },
		logger: slog.New(slog.DiscardHandler), addressBook: newAddressBook(),
		members:  func() []raft.Member { return []raft.Member{{Node: 1}, {Node: 3}, {Node: 5}} },
		founding: &founding{},
	}
	j.peers = peer.New(host, j.logger)
	peer.Handle(j.peers, joinService, j.serve)
	for name, c := range map[string]struct {
		request joinRequest
		refused string
	}{
		"new":             {request: joinRequest{Version: 1, Node: 4, PeerAddress: "four:1"}},
		"comes back":      {request: joinRequest{Version: 1, Node: 4, PeerAddress: "four:1", ClusterID: "here"}},
		"moved":           {request: joinRequest{Version: 1, Node: 3, PeerAddress: "elsewhere:1"}}, // the node is not alive at its old address
		"another cluster": {request: joinRequest{Version: 1, Node: 4, PeerAddress: "four:1", ClusterID: "there"}, refused: "cluster there"},
		"id in use":       {request: joinRequest{Version: 1, Node: 1, PeerAddress: "four:1"}, refused: "node id 1 is in use"},
		"another version": {request: joinRequest{Version: 2, Node: 4, PeerAddress: "four:1"}, refused: "version 2"},
	} {
		// As a broker does that knows only an address.
		answer, err := peer.CallAddress(t.Context(), peer.Dialer{}, listener.Addr().String(), c.request.Node,
			joinService, c.request)
		switch {
		case c.refused != "":
			if err == nil || !strings.Contains(err.Error(), c.refused) {
				t.Errorf("%s: %v", name, err)
			}
		case err != nil || answer.ClusterID != "here" || answer.Peers[3] != "three:1":
			t.Errorf("%s: %+v, %v", name, answer, err)
		case j.addressOf(c.request.Node, "before:1") != c.request.PeerAddress:
			t.Errorf("%s: its address is %q", name, j.addressOf(c.request.Node, "before:1"))
		}
	}
	if recent := j.recent(); len(recent) != 2 {
		t.Errorf("joining: %v, want 3 and 4", recent)
	}
	ask := joinRequest{Version: 1, Node: 3, Ask: true}
	answer, err := peer.CallAddress(t.Context(), peer.Dialer{}, listener.Addr().String(), 9, joinService, ask)
	if err != nil || !answer.Registered {
		t.Errorf("is node 3 registered: %+v, %v", answer, err)
	}
	image.Unregistered[6], j.fromBackup = true, true
	image.SetTopic(&metadata.Topic{
		ID:         metadata.TopicID{1},
		Partitions: []metadata.Partition{{Replicas: []raft.NodeID{1, 8}}},
	})
	checkEmptyDirectories(t, listener.Addr().String())
	image.ClusterID = ""
	_, err = peer.CallAddress(t.Context(), peer.Dialer{}, listener.Addr().String(), 4, joinService,
		joinRequest{Version: 1, Node: 4, PeerAddress: "four:1"})
	if err == nil {
		t.Error("joined a cluster that does not exist yet")
	}
	if err := j.learn(joinAnswer{Version: 1, ClusterID: "x", Peers: map[raft.NodeID]string{7: "seven:1"}}); err != nil || j.addressOf(7, "") != "seven:1" {
		t.Errorf("learned %q, %v", j.addressOf(7, ""), err)
	}
	if got := j.addressOf(7, "now:1"); got != "now:1" {
		t.Errorf("registered at now:1, dialled at %s", got)
	}
	image.ClusterID = "here"
	if err := j.learn(joinAnswer{Version: 1, ClusterID: "there"}); err == nil {
		t.Error("learned from another cluster")
	}
}

// checkEmptyDirectories starts nodes without data beside a peer. That one knows node 3, has removed node 6, and
// awaits the restore of node 8. Node 5 is a founder that has not started yet, and node 7 was added to the peers.
func checkEmptyDirectories(t *testing.T, address string) {
	for _, c := range []struct {
		node        int32
		join        string
		joinIfEmpty bool
		want        string
	}{
		{node: 5, want: "false <nil>"},
		{node: 5, joinIfEmpty: true, want: "false <nil>"},
		{node: 3, want: "--data-dir and --node-id. If its data is lost, start it with --join " + address},
		{node: 3, join: address, want: "true <nil>"},
		{node: 3, joinIfEmpty: true, want: "true <nil>"},
		{node: 7, want: "true <nil>"},
		{node: 6, want: "is or was a member"},
		{node: 8, joinIfEmpty: true, want: "Only `balsa restore`"},
	} {
		settings, fs := config.Default(), vfs.NewMem()
		settings.NodeID, settings.Join, settings.JoinIfEmpty = c.node, c.join, c.joinIfEmpty
		settings.Peers = []config.Peer{{ID: 1, Address: address}, {ID: c.node, Address: "own:1"}}
		got := fmt.Sprint(CheckEmpty(NodeConfig{Settings: &settings, FS: fs, Logger: slog.New(slog.DiscardHandler)}))
		if files, _ := fs.ReadDir("/"); !strings.Contains(got, c.want) || len(files) > 0 {
			t.Errorf("%+v: %s, and it has made %v", c, got, files)
		}
	}
}

// A joiner at a new address may wait long for a majority. Its own link must not make its id seem in use.
func TestJoinerMayAskAgain(t *testing.T) {
	host, err := raft.NewHost(raft.HostConfig{Node: 3, Dir: t.TempDir(), Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	defer host.Close()
	j := &joins{
		node: 1, addressBook: newAddressBook(), founding: &founding{},
		host:   host, // says that node 3 is alive
		image:  func() *metadata.Image { return imageOf(5, "one:1", "two:1", "old:1") },
		leader: func() raft.NodeID { return 1 },
	}
	j.asked[3] = joining{address: "new:1"} // long ago
	if _, err := j.serve(t.Context(), 3, joinRequest{Node: 3, PeerAddress: "other:1"}); err == nil {
		t.Error("a third machine may take the id")
	}
	_, err = j.serve(t.Context(), 3, joinRequest{Node: 3, PeerAddress: "new:1"})
	if err != nil || len(j.recent()) != 1 {
		t.Errorf("joining: %v, %v", j.recent(), err)
	}
}
