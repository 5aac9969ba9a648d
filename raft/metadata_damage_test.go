package raft

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	hraft "github.com/hashicorp/raft"

	"balsa/internal/wire"
	"balsa/log/batch"
	"balsa/raft/internal/boltfile"
	"balsa/raft/internal/filetest"
	"balsa/raft/internal/link"
)

func (n *testNode) metadataFile() string { return filepath.Join(n.dir, MetadataFile) }

func (c *rosterCluster) commitMetadata(payload string) {
	c.t.Helper()
	noError(c.t, c.controller().Propose(batch.KindData, []byte(payload)).Wait(c.t.Context()))
	time.Sleep(time.Second) // all replicas store it
}

func flipPayload(good []byte) []byte {
	return bytes.ReplaceAll(good, []byte("payload"), []byte("paxload"))
}

func TestDamagedMetadataIsRebuiltAtTheStart(t *testing.T) {
	for name, damage := range map[string]func([]byte) []byte{
		"empty":   func([]byte) []byte { return nil },
		"short":   func(good []byte) []byte { return good[:8192] },
		"zeroed":  func(good []byte) []byte { return make([]byte, len(good)) },
		"flipped": flipPayload,
	} {
		for _, snapshots := range []bool{false, true} {
			t.Run(fmt.Sprint(name, snapshots), func(t *testing.T) {
				withRosterCluster(t, 3, func(t *testing.T, c *rosterCluster) {
					c.commitMetadata("first")
					for _, m := range c.metadata {
						if snapshots {
							noError(t, trim(m.raft))
						}
					}
					c.commitMetadata("payload")
					n := c.nodes[0]
					c.down(n)
					damaged := damage(filetest.Content(t, n.metadataFile()))
					filetest.Overwrite(t, n.metadataFile(), damaged)
					c.up(n)
					time.Sleep(time.Minute)
					m := c.metadata[n]
					if !m.Joining() || m.Damage() == nil ||
						!bytes.Equal(filetest.Content(t, n.metadataFile()), damaged) {
						t.Fatalf("joining %t, damage %v, or the file has changed", m.Joining(), m.Damage())
					}
					eventually(t, "the replica votes", func() bool {
						c.reconcile(c.controller().Group)
						return !m.Joining() && m.Votes()
					})
					noError(t, m.Damage())
					c.down(n)
					c.up(n)
					if c.metadata[n].Joining() ||
						!bytes.Contains(filetest.Content(t, n.metadataFile()), []byte("payload")) {
						t.Error("the rebuilt replica is not on the disk")
					}
				})
			})
		}
	}
}

func TestEmptyMetadataOfAMajorityWaitsForItsFiles(t *testing.T) {
	for _, empty := range []int{2, 3} {
		t.Run(fmt.Sprint(empty), func(t *testing.T) {
			withRosterCluster(t, 3, func(t *testing.T, c *rosterCluster) {
				c.commitMetadata("payload")
				c.down(c.nodes...)
				good := map[*testNode][]byte{}
				for _, n := range c.nodes[:empty] {
					good[n] = filetest.Content(t, n.metadataFile())
					filetest.Overwrite(t, n.metadataFile(), nil)
				}
				c.up(c.nodes...)
				time.Sleep(time.Minute)
				for n, m := range c.metadata {
					if m.Leadership().Leader != NoNode {
						t.Fatalf("node %d has a leader", n.id)
					}
				}
				m := c.metadata[c.nodes[0]]
				if err := m.Force(t.Context(), m.Standing(), 100, nil); err == nil {
					t.Fatal("a recovery has begun from an empty replica")
				}
				for n, content := range good { // the nodes still run
					filetest.Overwrite(t, n.metadataFile(), content)
				}
				time.Sleep(time.Minute)
				c.down(c.nodes...)
				c.up(c.nodes...)
				c.commitMetadata("later")
			})
		})
	}
}

func TestScrubRepairsTheFilesOfALeader(t *testing.T) {
	withRosterCluster(t, 3, func(t *testing.T, c *rosterCluster) {
		c.commitMetadata("payload")
		leader := c.controller()
		n := c.nodes[leader.Host()-1]
		terms := filepath.Join(n.dir, StableFile)
		filetest.Overwrite(t, n.metadataFile(), flipPayload(filetest.Content(t, n.metadataFile())))
		filetest.Overwrite(t, terms, nil)
		var last hraft.Log
		if err := leader.trans.logs.GetLog(leader.raft.LastIndex(), &last); string(last.Data) != "payload" {
			t.Errorf("the leader would send %q, %v", last.Data, err)
		}
		time.Sleep(scrubPause + time.Second)
		_, err := leader.store.Read("", nil)
		if noError(t, err, leader.Damage()); len(filetest.Content(t, terms)) == 0 {
			t.Error("the term store is still empty")
		}
	})
}

func TestLeaderThatCannotRepairItsFileMakesWay(t *testing.T) {
	withRosterCluster(t, 3, func(t *testing.T, c *rosterCluster) {
		c.commitMetadata("payload")
		leader := c.controller()
		path := c.nodes[leader.Host()-1].metadataFile()
		noError(t, os.MkdirAll(filepath.Join(path+".new", "obstacle"), 0o700))
		filetest.Overwrite(t, path, flipPayload(filetest.Content(t, path)))
		time.Sleep(scrubPause + time.Second)
		if leader.Damage() == nil || c.controller() == leader {
			t.Errorf("damage: %v; node %d leads", leader.Damage(), c.controller().Host())
		}
		noError(t, os.RemoveAll(path+".new"))
		time.Sleep(scrubPause + time.Second)
		noError(t, leader.Damage())
	})
}

// sealed gives an entry its checksum.
func sealed(l *hraft.Log) *hraft.Log {
	header := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, l.Index), l.Term)
	l.Extensions = binary.BigEndian.AppendUint32(nil, boltfile.Sum(append(header, byte(l.Type)), l.Data))
	return l
}

// picky is a state machine whose payloads are damaged if they say so.
type picky struct{ recorder }

func (*picky) Verify(b []byte) error {
	if string(b) == "damaged" {
		return errors.New("wrong checksum")
	}
	return nil
}

func TestFollowerRefusesDamagedMetadata(t *testing.T) {
	withRosterCluster(t, 2, func(t *testing.T, c *rosterCluster) {
		from := c.nodes[c.controller().Host()-1]
		to := c.nodes[from.id%2]
		c.down(to)
		to.startHost()
		m, err := to.host.OpenMetadata(to.dir, nil, &picky{})
		noError(t, err)
		c.metadata[to] = m
		c.commitMetadata("payload")
		term, last := m.raft.CurrentTerm(), m.raft.LastIndex()
		refuses := func(name string, frame link.Type, body []byte) {
			_, err := from.host.peer(to.id).request(t.Context(), link.ClassData, frame, body)
			if err == nil || !strings.Contains(err.Error(), "is damaged") || m.raft.LastIndex() != last {
				t.Errorf("%s: %v", name, err)
			}
		}
		members := hraft.EncodeConfiguration(voterConfiguration(c.voters()))
		renamed := bytes.Replace(members, []byte("2"), []byte("3"), 1)
		for name, l := range map[string]*hraft.Log{
			"command":     {Term: term, Data: []byte("damaged")},
			"members":     {Term: term, Type: hraft.LogConfiguration, Data: members[1:]},
			"a member":    {Term: term, Type: hraft.LogConfiguration, Data: renamed},
			"no checksum": {Term: term},
			"term":        {Term: term + 1},
			"index":       sealed(&hraft.Log{Index: last, Term: term}),
		} {
			if name != "index" && name != "no checksum" {
				l.Index = last + 1
				l = sealed(l)
			}
			header := wire.Append(nil, &appendHeader{term: term, prevIndex: last, prevTerm: term, count: 1})
			refuses(name, link.FrameAppend, wire.Append(header, (*metadataEntry)(l)))
		}
		install := hraft.InstallSnapshotRequest{
			SnapshotVersion: 1, Term: term, LastLogIndex: last + 9, LastLogTerm: term, Configuration: members,
		}
		request := &snapshotRequest{install: install, snapshot: []byte("damaged")}
		refuses("snapshot", link.FrameSnapshot, wire.Append(nil, request))
	})
}

func noError(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}
