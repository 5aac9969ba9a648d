package raft

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	hraft "github.com/hashicorp/raft"

	"balsa/internal/bytepool"
	"balsa/internal/testenv"
	"balsa/internal/wire"
	"balsa/log/batch"
	"balsa/raft/internal/link"
)

// TestTranscripts runs the elections in testdata on three real nodes with a simulated clock. The
// output of a command is the messages that it causes. An entry is shown as term/index.
//
// The network holds each message of an election until all goroutines wait, so the order is always
// the same. Heartbeats are not shown. The acknowledged appends to a follower are shown as one,
// because the order of the library's goroutines decides how the entries are batched.
func TestTranscripts(t *testing.T) {
	testenv.Transcripts(t, func(t *testing.T, file string) {
		synctest.Test(t, func(t *testing.T) {
			c, _ := newStoppedBubbleCluster(t, 3, everyAppend, Timing{})
			s := &transcript{
				testCluster: c, down: map[route]error{}, conns: map[route][]net.Conn{},
				held: map[string][]func(){}, appended: map[string]string{},
			}
			c.dial = s.connect
			defer c.stop()
			testenv.Transcript(t, file, s.run)
		})
	})
}

// transcript is a cluster whose messages the test delivers.
type transcript struct {
	*testCluster
	out strings.Builder

	mu       sync.Mutex      // guards the fields below
	down     map[route]error // the result of a dial
	conns    map[route][]net.Conn
	held     map[string][]func() // by the line that shows a message: delivers it
	appended map[string]string   // by the start of their line: acknowledged entries
}

type route struct{ from, to NodeID }

func (r route) String() string { return fmt.Sprintf("%d->%d", r.from, r.to) }

// run runs one of these commands:
//
//	start [quietly]   starts the nodes
//	propose N         node N proposes a record
//	campaign N        node N stands for election without a pre-vote
//	kill N            ends the process, so its host refuses connections
//	cut N M...        breaks the links between node N and the others
//	heal              repairs all links
//	wait DURATION     moves the clock on
//	status            shows the running nodes
func (s *transcript) run(command string, args []string) string {
	s.out.Reset()
	switch command {
	case "start":
		s.start()
	case "propose":
		s.node(args[0]).group.Propose(batch.KindData, batch.Build([][]byte{[]byte("x")}, 1))
	case "campaign":
		s.node(args[0]).group.campaignNow()
	case "kill":
		for _, other := range s.nodes {
			s.cut(s.node(args[0]).id, other.id, syscall.ECONNREFUSED)
		}
		s.node(args[0]).stop()
	case "cut":
		for _, other := range args[1:] {
			s.cut(s.node(args[0]).id, s.node(other).id, syscall.EHOSTUNREACH)
		}
	case "heal":
		s.mu.Lock()
		clear(s.down)
		s.mu.Unlock()
	case "wait":
		d, err := time.ParseDuration(args[0])
		s.check(err)
		s.wait(d)
	case "status":
		s.status()
	default:
		s.t.Fatalf("unknown command %q", command)
	}
	if s.deliver(); slices.Contains(args, "quietly") {
		return ""
	}
	return s.out.String()
}

func (s *transcript) check(err error) {
	if err != nil {
		s.t.Error(err)
	}
}

func (s *transcript) node(name string) *testNode {
	id, err := strconv.Atoi(name)
	if err != nil {
		s.t.Fatal(err)
	}
	return s.nodes[id-1]
}

// start opens the replicas when all links are up, and lets the first election pass.
func (s *transcript) start() {
	for _, n := range s.nodes {
		n.startHost()
	}
	s.wait(time.Second)
	for _, n := range s.nodes {
		n.open()
	}
	s.wait(time.Second)
}

func (s *transcript) wait(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		s.deliver()
	}
	s.deliver()
}

func (s *transcript) status() {
	for _, n := range s.nodes {
		if n.host == nil {
			continue
		}
		role := "hears no leader"
		if leader := n.group.heardLeader(); leader == n.id && n.group.Leadership().Ready {
			role = "leads"
		} else if leader != NoNode {
			role = fmt.Sprint("follows ", leader)
		}
		index, term := n.plog.LastEntry()
		fmt.Fprintf(&s.out, "%d %s, term=%d last=%d/%d\n", n.id, role, n.group.raft.CurrentTerm(), term, index)
	}
}

// deliver delivers the held messages one by one, and then all messages that follow from them.
func (s *transcript) deliver() {
	for synctest.Wait(); ; {
		s.mu.Lock()
		held := s.held
		s.held = map[string][]func(){}
		s.mu.Unlock()
		if len(held) == 0 {
			break
		}
		for _, line := range slices.Sorted(maps.Keys(held)) {
			for _, send := range held[line] {
				fmt.Fprintln(&s.out, line)
				send()
				synctest.Wait()
			}
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, start := range slices.Sorted(maps.Keys(s.appended)) {
		fmt.Fprintf(&s.out, "%s%s acknowledged\n", start, s.appended[start])
	}
	clear(s.appended)
}

func (s *transcript) cut(a, b NodeID, why error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range []route{{a, b}, {b, a}} {
		s.down[r] = why
		for _, c := range s.conns[r] {
			_ = c.Close()
		}
	}
}

// connect returns a connection whose frames pass through relay.
func (s *transcript) connect(ctx context.Context, from, to NodeID) (net.Conn, error) {
	r := route{from, to}
	s.mu.Lock()
	err := s.down[r]
	s.mu.Unlock()
	if err != nil {
		return nil, err
	}
	server, err := s.pipes.dial(ctx, from, to)
	if err != nil {
		return nil, err
	}
	near, client := net.Pipe()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.conns[r] = append(s.conns[r], client, server)
	appends := map[uint64]link.Frame{} // by id; guarded by mu
	go s.relay(r, client, server, func(f link.Frame) string {
		if f.Type == link.FrameAppend {
			appends[f.ID] = f
		}
		return s.showRequest(f)
	})
	go s.relay(route{to, from}, server, client, func(f link.Frame) string {
		if f.Type == link.FrameAppend+link.FrameResponse {
			s.noteAppend(r, appends[f.ID], f)
		}
		return s.showResponse(f)
	})
	return near, nil
}

// relay copies frames until a connection ends. It holds those for which show returns a text.
func (s *transcript) relay(r route, from, to net.Conn, show func(link.Frame) string) {
	defer to.Close()
	for pool := new(bytepool.Pool); ; {
		f, err := link.ReadFrame(from, pool, link.MaxFrame)
		if err != nil {
			return
		}
		header := make([]byte, link.FrameHeaderLen)
		link.PutFrameHeader(header, f.Type, f.ID, len(f.Body))
		send := func() { _, _ = to.Write(slices.Concat(header, f.Body)) }
		s.mu.Lock()
		text := show(f)
		if text != "" {
			line := fmt.Sprint(r, " ", text)
			s.held[line] = append(s.held[line], send)
		}
		s.mu.Unlock()
		if text == "" {
			send()
		}
	}
}

func (s *transcript) showRequest(f link.Frame) string {
	switch f.Type {
	case link.FrameHello, link.FrameRoster, link.FrameHeartbeats, link.FrameAppend:
		return ""
	case link.FrameCall:
		var q preVoteRequest
		if s.check(wire.Decode(f.Body[1:], &q)); q.handsOver {
			return "pre-vote: stand in my place"
		}
		return "pre-vote"
	case link.FrameVote:
		var v vote
		s.check(decodeBody(f.Body, &v))
		return fmt.Sprintf("vote term=%d last=%d/%d", v.term, v.lastTerm, v.lastIndex)
	}
	return fmt.Sprintf("frame of type %d", f.Type)
}

func (s *transcript) showResponse(f link.Frame) string {
	switch f.Type - link.FrameResponse {
	case link.FrameHello, link.FrameRoster, link.FrameHeartbeats, link.FrameAppend:
		return ""
	case link.FrameCall:
		var a preVoteResponse
		if s.check(wire.Decode(f.Body, &a)); a.leader != NoNode {
			return fmt.Sprintf("pre-vote response leader=%d", a.leader)
		}
		return fmt.Sprintf("pre-vote response leader=none term=%d last=%d/%d", a.term, a.end.term, a.end.index)
	case link.FrameVote:
		var v vote
		s.check(decodeBody(f.Body, &v))
		return fmt.Sprintf("vote response term=%d granted=%t", v.term, v.transfer)
	}
	return fmt.Sprintf("frame of type %d: %q", f.Type, f.Body)
}

// noteAppend keeps the entries of an append if the follower has acknowledged them.
func (s *transcript) noteAppend(r route, request, response link.Frame) {
	var answer appendResponse
	s.check(decodeBody(response.Body, &answer))
	_, req, err := decodeAppend(r.from, request.Body)
	if s.check(err); err != nil || !answer.Success {
		return
	}
	kinds := map[hraft.LogType]string{hraft.LogNoop: "no-op", hraft.LogCommand: "record", hraft.LogBarrier: "barrier"}
	start := fmt.Sprintf("%v append term=%d", r, req.Term)
	for _, e := range req.Entries {
		s.appended[start] += fmt.Sprintf(" [%d/%d %s]", e.Term, e.Index, cmp.Or(kinds[e.Type], e.Type.String()))
	}
}
