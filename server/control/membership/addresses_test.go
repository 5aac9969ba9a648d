package membership

import (
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server/config"
	"balsa/server/metadata"
)

// restarted returns node 1 of cluster "c" before it has applied any metadata.
func restarted(t *testing.T, fs vfs.FS) *Node {
	t.Helper()
	if err := fs.MkdirAll("/data"); err != nil {
		t.Fatal(err)
	}
	if err := writeIdentity(fs, "/data", identity{Version: identityVersion, NodeID: 1, ClusterID: "c"}); err != nil {
		t.Fatal(err)
	}
	n, err := OpenNode(NodeConfig{
		Settings: &config.Config{
			NodeID: 1, DataDir: "/data",
		},
		FS: fs, Image: metadata.NewImage, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// imageOf returns an image whose brokers 1, 2 and so on have the given addresses.
func imageOf(version uint64, addresses ...string) *metadata.Image {
	image := metadata.NewImage()
	image.ClusterID, image.Version = "c", version
	for i, a := range addresses {
		id := raft.NodeID(i + 1)
		image.Brokers[id] = metadata.Broker{ID: id, PeerAddress: a}
	}
	return image
}

func TestAddressesSurviveARestart(t *testing.T) {
	fs := vfs.NewMem()
	for _, step := range []struct {
		name  string
		image *metadata.Image
		want  []string // of nodes 2 and 3
	}{
		{"alone", imageOf(1, "a:1"), nil},
		{"grown", imageOf(5, "a:1", "b:1", "c:1"), []string{"b:1", "c:1"}},
		{"no metadata yet", metadata.NewImage(), []string{"b:1", "c:1"}},
		{"the log is applied again", imageOf(3, "a:1", "old:1"), []string{"b:1", "c:1"}},
		{"one moved, one removed", imageOf(7, "a:1", "b:2"), []string{"b:2"}},
	} {
		if err := restarted(t, fs).saveAddresses(step.image); err != nil {
			t.Fatal(err)
		}
		n := restarted(t, fs)
		if got := slices.Concat(n.addressesOf(2), n.addressesOf(3)); !slices.Equal(got, step.want) {
			t.Errorf("%s: it knows %v, want %v", step.name, got, step.want)
		}
	}
	const golden = `{"version":1,"cluster_id":"c","metadata_version":7,"peers":{"2":"b:2"}}`
	if b, err := fs.ReadFile("/data/addresses.json"); err != nil || string(b) != golden {
		t.Errorf("the file has %s, %v", b, err)
	}
}

func TestSavedAddressWinsOverOlderOnes(t *testing.T) {
	fs := vfs.NewMem()
	if err := restarted(t, fs).saveAddresses(imageOf(5, "a:1", "saved:1")); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		image *metadata.Image
		want  []string
	}{
		"no metadata yet": {metadata.NewImage(), []string{"saved:1", "flag:1"}},
		"older metadata":  {imageOf(3, "a:1", "older:1"), []string{"saved:1", "flag:1"}},
		"newer metadata":  {imageOf(7, "a:1", "newer:1"), []string{"newer:1", "saved:1", "flag:1"}},
	} {
		n := restarted(t, fs)
		n.settings.Peers = []config.Peer{{ID: 2, Address: "flag:1"}}
		n.image = func() *metadata.Image { return c.image }
		if got := n.addressesOf(2); !slices.Equal(got, c.want) {
			t.Errorf("%s: it dials %v, want %v", name, got, c.want)
		}
	}
}

func TestUnusableAddressesAreReplaced(t *testing.T) {
	peers := map[raft.NodeID]string{2: "wrong:1"}
	for name, content := range map[string]any{
		"damaged":         "peers",
		"later format":    savedAddresses{Version: 2, ClusterID: "c", MetadataVersion: 99, Peers: peers},
		"another cluster": savedAddresses{Version: 1, ClusterID: "other", MetadataVersion: 99, Peers: peers},
	} {
		fs := vfs.NewMem()
		restarted(t, fs)
		if err := writeJSON(fs, "/data", addressesFile, content); err != nil {
			t.Fatal(err)
		}
		n := restarted(t, fs)
		if got := n.addressesOf(2); len(got) > 0 {
			t.Errorf("%s: it knows %v", name, got)
		}
		err := n.saveAddresses(imageOf(5, "a:1", "b:1"))
		if got := restarted(t, fs).addressesOf(2); err != nil || !slices.Equal(got, []string{"b:1"}) {
			t.Errorf("%s: after the next start it knows %v, %v", name, got, err)
		}
	}
}

func TestAddressesAreSavedAfterAFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewFault(vfs.NewMem(), nil)
		n := restarted(t, fs)
		fs.Inject(vfs.Fail(vfs.OpWrite).With(vfs.ErrNoSpace))
		go n.keepAddresses(
			t.Context(), func() (*metadata.Image, <-chan struct{}) { return imageOf(5, "a:1", "b:1"), nil },
		)
		synctest.Wait()
		fs.SetRule(nil)
		if got := restarted(t, fs).addressesOf(2); len(got) > 0 {
			t.Fatalf("a full disk took %v", got)
		}
		time.Sleep(addressesRetry)
		synctest.Wait()
		if got := restarted(t, fs).addressesOf(2); len(got) != 1 {
			t.Errorf("it knows %v", got)
		}
	})
}
