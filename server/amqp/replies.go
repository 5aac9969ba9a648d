package amqp

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"balsa/internal/timers"
	"balsa/internal/wire"
	"balsa/protocol/amqp"
	"balsa/protocol/rules/routing"
	"balsa/raft"
	"balsa/server/node/peer"
)

// replyQueue is the pseudo-queue of direct reply-to. Its consumer gets the address
// "amq.rabbitmq.reply-to.NODE.SECRET". Replies go straight to that node, and are not stored. Knowing
// the address is the right to reply.
const replyQueue = "amq.rabbitmq.reply-to"

func (ch *channel) consumeReplies(tag string, noAck bool) *amqp.Error {
	switch {
	case ch.replyAddress != "":
		return failed("reply consumer already set")
	case !noAck:
		return failed("reply consumer cannot acknowledge")
	}
	ch.setReplies(tag, uniqueName(fmt.Sprintf("%s.%d.", replyQueue, ch.server.Process.Node)))
	return nil
}

func (ch *channel) stopReplies() { ch.setReplies("", "") }

func (ch *channel) setReplies(tag, address string) {
	s := ch.server
	ch.conn.mu.Lock()
	defer ch.conn.mu.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.requesters, ch.replyAddress)
	if ch.replyTag, ch.replyAddress = tag, address; address != "" {
		s.requesters[address] = ch
	}
}

// requesterNode returns the node that a message goes to, if it is a direct reply.
func requesterNode(m *routing.Message) (_ raft.NodeID, direct bool) {
	rest, direct := strings.CutPrefix(m.Key, replyQueue+".")
	if !direct || m.Exchange != "" {
		return raft.NoNode, false
	}
	digits, _, _ := strings.Cut(rest, ".")
	node, err := strconv.ParseInt(digits, 10, 32)
	return raft.NodeID(node), err == nil
}

// probeTimeout is how long findRequester waits for another node.
const probeTimeout = time.Second

// findRequester answers the declaration by which a server checks that its requester is still there. While
// the requester's node does not answer, its lease decides.
func (c *conn) findRequester(address string) *amqp.Error {
	if address == replyQueue {
		return nil
	}
	if node, ok := requesterNode(&routing.Message{Key: address}); ok {
		ctx, cancel := context.WithTimeout(c.server.life, probeTimeout)
		defer cancel()
		outcomes, err := c.server.callRequesters(ctx, node, replies{{vhost: c.vhost, address: address}})
		if err == nil && outcomes[0] != noRequester || err != nil && c.server.Push.Lives(node) {
			return nil
		}
	}
	return routing.NoQueue(c.nameOf(address))
}

// maxReplyBytes bounds one call, unless a single reply is larger.
const maxReplyBytes = 1 << 20

// sendReplies passes direct replies to the node of their requester. It waits for a silent node while that has
// its lease. It repeats no call, because the requester may have got the replies.
func (s *Server) sendReplies(_ string, batch []*publishing) {
	node, _ := requesterNode(&batch[0].Message)
	for len(batch) > 0 {
		var request replies
		for bytes := 0; len(request) < len(batch) && bytes < maxReplyBytes; {
			p := batch[len(request)]
			request = append(request, reply{p.channel.conn.vhost, p.Key, p.Properties.Encode(), p.Body})
			bytes += p.bytes
		}
		timers.FollowLeader(s.life, sweepWait, func() bool { return !s.Alive(node) && s.Push.Lives(node) })
		outcomes, err := s.callRequesters(s.life, node, request)
		for i, p := range batch[:len(request)] {
			c := p.channel.conn
			c.mu.Lock()
			p.routed, p.refused = err == nil && outcomes[i] == replied, err != nil
			p.answered()
			p.channel.flushConfirms()
			c.endSending(p.bytes)
			c.mu.Unlock()
		}
		batch = batch[len(request):]
	}
}

func (s *Server) callRequesters(ctx context.Context, node raft.NodeID, request replies) (replyOutcomes, error) {
	if _, known := s.Machine.Image().Brokers[node]; !known {
		return make(replyOutcomes, len(request)), nil
	}
	outcomes, err := peer.Call(ctx, s.Peers, node, repliesService, request)
	if err == nil && len(outcomes) != len(request) {
		err = peer.ErrMalformed
	}
	return outcomes, err
}

func (s *Server) serveReplies(_ context.Context, _ raft.NodeID, request replies) (replyOutcomes, error) {
	outcomes := make(replyOutcomes, len(request))
	for i, r := range request {
		s.mu.Lock()
		ch := s.requesters[r.address]
		s.mu.Unlock()
		if ch != nil && ch.conn.vhost == r.vhost {
			outcomes[i] = ch.deliverReply(r)
		}
	}
	return outcomes, nil
}

// deliverReply waits for a slow requester, and at last closes its connection. So no reply is dropped
// in silence.
func (ch *channel) deliverReply(r reply) (outcome byte) {
	if r.header == nil {
		return replied
	}
	content := routing.Message{Body: r.body}
	_, err := amqp.DecodeHeader(r.header, &content.Properties)
	c := ch.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	for waited := time.Duration(0); c.writable() && !c.hasOutputRoom(len(r.body)); waited += roomPause {
		if waited >= stallTime {
			c.failLocked(amqp.Errorf(amqp.ResourceError, "direct replies have found no room for %v", stallTime), 0)
		}
		c.mu.Unlock()
		timers.Sleep(c.alive, roomPause)
		c.mu.Lock()
	}
	if err != nil || ch.replyTag == "" || !c.writable() {
		return noRequester
	}
	ch.server.counts.delivered.Add(1)
	m := &amqp.BasicDeliver{Consumer: ch.replyTag, Tag: ch.unacked.nextTag(), Key: r.address}
	ch.conn.sendContent(ch.number, m, &content)
	return replied
}

const repliesService peer.Service[replies, replyOutcomes] = peer.Replies

// reply is a direct reply. Without a header, it only asks whether the requester is there.
type reply struct {
	vhost, address string
	header, body   []byte
}

type (
	replies       []reply
	replyOutcomes []byte
)

// The outcomes of a reply.
const (
	noRequester byte = iota
	replied
)

// Fields implements wire.Message.
func (r *replies) Fields(f *wire.Fields) {
	f.Version(1)
	wire.List(f, (*[]reply)(r), 4, func(r *reply) {
		f.Str(&r.vhost)
		f.Str(&r.address)
		wire.Bytes(f, &r.header)
		wire.Bytes(f, &r.body)
	})
}

// Fields implements wire.Message.
func (o *replyOutcomes) Fields(f *wire.Fields) {
	f.Version(1)
	wire.Bytes(f, o)
}
