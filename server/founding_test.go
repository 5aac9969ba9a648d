package server

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"balsa/raft"
	"balsa/server/config"
	"balsa/server/control/membership"
	"balsa/server/node/protection"
	"balsa/server/partition"
	"balsa/server/platform"
)

// founders are the three nodes of a distantCluster, which the test starts and stops one by one.
type founders struct {
	*distantCluster
	dirs    [4]string // by id, like running and stops
	running [4]*Server
	stops   [4]func()
	change  func(*config.Config) // may be nil
}

func withFounders(t *testing.T, test func(*founders)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(roundTrip) })
		dirs := [4]string{"", t.TempDir(), t.TempDir(), t.TempDir()}
		test(&founders{distantCluster: &distantCluster{T: t}, dirs: dirs})
	})
}

func (f *founders) settings(id int32) (platform.Platform, config.Config) {
	c, p := config.Default(), platform.OS()
	c.NodeID, c.DataDir, c.Listen, c.AdminListen = id, f.dirs[id], fmt.Sprint("127.0.0.1:", 100+id), ""
	for peer := int32(1); peer <= 3; peer++ {
		c.Peers = append(c.Peers, config.Peer{ID: peer, Address: fmt.Sprint("127.0.0.1:", peer)})
	}
	if f.change != nil {
		f.change(&c)
	}
	p.Listen = f.listen
	p.Dial = func(_ context.Context, _, address string) (net.Conn, error) { return f.dial(id, address) }
	return p, c
}

// start starts nodes, and gives them time to do all that they can.
func (f *founders) start(ids ...int32) {
	for _, id := range ids {
		p, c := f.settings(id)
		f.running[id], f.stops[id] = launch(f.T, p, c)
	}
	time.Sleep(8 * time.Second)
}

// refusal starts a node as the daemon does, and returns the error with which it ends before it serves.
func (f *founders) refusal(id int32) error {
	p, c := f.settings(id)
	s, err := NewOn(p, c, slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(f.Context(), time.Minute)
	defer cancel()
	if err = s.Run(ctx); s.stage.isReady() {
		f.Errorf("node %d has served", id)
	} else if errors.Is(err, ErrSettingsChanged) {
		return f.refusal(id)
	}
	return err
}

// grown gives a node the settings of the manual's recipe, in which the others join node 1.
func grown(c *config.Config) {
	if c.Peers, c.PeerListen = nil, fmt.Sprint("127.0.0.1:", c.NodeID); c.NodeID > 1 {
		c.Join = "127.0.0.1:1"
	}
}

func (f *founders) stop(ids ...int32) {
	for _, id := range ids {
		f.stops[id]()
	}
}

// want checks why a node serves no client. An empty reason means that it serves.
func (f *founders) want(id int32, reason string) {
	f.Helper()
	if got := f.running[id].unavailable(); !strings.Contains(got, reason) || reason == "" && got != "" {
		f.Errorf("node %d says %q, want %q", id, got, reason)
	}
}

func TestClusterIsFoundedOnlyByAllItsPeers(t *testing.T) {
	withFounders(t, func(f *founders) {
		f.start(1, 2)
		f.want(1, "waits for node 3 at 127.0.0.1:3.")
		f.stop(1)
		f.start(1) // a restart ends no wait
		f.want(1, "waits for node 3")
		f.start(3)
		f.want(1, "")
		f.stop(1, 2, 3)

		volumes := f.dirs
		f.dirs[1], f.dirs[2] = f.TempDir(), f.TempDir()
		f.start(1, 2)
		f.want(2, "waits for node 3")
		f.start(3)
		f.want(2, "If its volume is missing, mount it")
		f.stop(1, 2)
		f.dirs = volumes
		f.start(1)
		f.want(1, "")
	})
}

func TestFirstNodeOfAGrownClusterBeginsNoOther(t *testing.T) {
	withFounders(t, func(f *founders) {
		f.change = grown
		f.start(1)
		f.start(2, 3)
		f.stop(1)
		volume := f.dirs[1]
		f.dirs[1] = f.TempDir()
		for range 2 {
			if err := f.refusal(1); err == nil || !strings.Contains(err.Error(), "If the volume is missing") {
				f.Fatalf("without its volume: %v", err)
			}
		}
		f.dirs[1] = volume
		f.start(1)
		f.want(1, "")
	})
}

func TestJoinerThatCannotFollowItsClusterDoesNotRegister(t *testing.T) {
	withFounders(t, func(f *founders) {
		archive := f.TempDir()
		withBackup := func(c *config.Config) { grown(c); c.ArchiveLocation, c.Backup = archive, true }
		f.change = withBackup
		f.start(1)
		f.change = grown
		if err := f.refusal(2); !errors.Is(err, protection.ErrNoArchive) {
			f.Errorf("got %v, want ErrNoArchive", err)
		}
		if n := len(f.running[1].Image().Brokers); n != 1 {
			f.Fatalf("the cluster has %d brokers", n)
		}
		f.change = withBackup
		f.start(2)
		f.want(2, "")
	})
}

// Node 3 has said that it is empty, and has died before it heard the same of the others.
func TestFounderThatDiedEarlyComesUp(t *testing.T) {
	withFounders(t, func(f *founders) {
		f.start(3)
		f.stop(3)
		var three struct{ Founding string }
		stored, err := os.ReadFile(filepath.Join(f.dirs[3], "node.json"))
		f.must(errors.Join(err, json.Unmarshal(stored, &three)))
		f.start(1)
		f.stop(1)
		founded := fmt.Sprintf(`{"version":1,"node_id":1,"founders":{"1":"a","2":"b","3":%q}}`, three.Founding)
		f.must(os.WriteFile(filepath.Join(f.dirs[1], "node.json"), []byte(founded), 0o600))
		f.start(1, 3)
		f.want(3, "")
	})
}

// swapFolder puts a copy of a folder in its place, and the folder in the place of the copy.
func swapFolder(t *testing.T, folder, copied string) {
	t.Helper()
	between := copied + ".swap"
	err := errors.Join(os.Rename(folder, between), os.Rename(copied, folder), os.Rename(between, copied))
	if err != nil {
		t.Fatal(err)
	}
}

func TestNodeWithAnOlderFolderWaits(t *testing.T) {
	withFounders(t, func(f *founders) {
		f.start(1, 2, 3)
		f.stop(2)
		copies := f.TempDir()
		f.must(os.CopyFS(copies, os.DirFS(f.dirs[2])))
		f.start(2)
		f.stop(2)
		for _, name := range []string{partition.LogsDir, membership.MetadataDir} {
			swapFolder(f.T, filepath.Join(f.dirs[2], name), filepath.Join(copies, name))
			f.start(2)
			f.want(2, "the folder "+name+" is an older copy")
			f.stop(2)
			swapFolder(f.T, filepath.Join(f.dirs[2], name), filepath.Join(copies, name))
		}
		f.start(2)
		f.want(2, "")
	})
}

func TestSingleNodeRefusesAnOlderFolder(t *testing.T) {
	dir, copies := t.TempDir(), t.TempDir()
	if err := errors.Join(runOnce(t, dir, 1), os.CopyFS(copies, os.DirFS(dir)), runOnce(t, dir, 1)); err != nil {
		t.Fatal(err)
	}
	folder := filepath.Join(dir, membership.MetadataDir)
	swapFolder(t, folder, filepath.Join(copies, membership.MetadataDir))
	if err := runOnce(t, dir, 1); err == nil || !strings.Contains(err.Error(), folder+" is older") {
		t.Errorf("with older metadata: %v", err)
	}
	if err := errors.Join(os.Truncate(filepath.Join(folder, raft.StampFile), 0), runOnce(t, dir, 1)); err != nil {
		t.Errorf("with the operator's consent: %v", err)
	}
}
