package amqp

import (
	"maps"
	"slices"

	"balsa/protocol/amqp"
	"balsa/protocol/queue"
)

// channel is a channel of a connection.
type channel struct {
	server   *Server
	conn     *conn
	number   uint16
	assembly assembly // used by the reader only

	// Used by the executor only:
	released     bool
	lastQueue    string // the queue that an empty name stands for
	prefetch     int    // of new consumers
	tx           *transaction
	replyAddress string // for direct replies; empty: it consumes none

	// Guarded by conn.mu:
	busy      bool      // there is an executor
	commands  []command // wait for the executor
	closing   bool      // channel.close was sent
	failure   *amqp.Close
	confirms  confirms
	consumers map[string]*consumer // by tag
	replyTag  string               // of the consumer of direct replies
	shared    credit               // of all consumers together
	unacked   unacked
	line      []inLine // see credit.go
	getter    *getter  // of the last basic.get, or nil
	ackTimer  ackTimer
	order     order
}

// command is work for the executor of a channel: a client's method, a fault in its frames, or a
// function.
type command struct {
	method     amqp.Method
	id         amqp.MethodID
	publishing *publishing
	fault      *amqp.Error
	run        func()
	bytes      int // reserved for it
}

func (c *conn) openChannel(number uint16) *amqp.Error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.channels) >= c.channelMax {
		return amqp.Errorf(amqp.NotAllowed,
			"number of channels opened (%d) has reached the negotiated channel_max (%d)", len(c.channels), c.channelMax)
	}
	if err := c.take(channelBytes); err != nil {
		return err
	}
	c.channels[number] = &channel{server: c.server, conn: c, number: number}
	c.send(number, &amqp.ChannelOpenOK{})
	return nil
}

// isQuick says whether a method waits for no answer of the cluster.
func isQuick(m amqp.Method) bool {
	switch m.(type) {
	case *amqp.BasicPublish, *amqp.BasicAck, *amqp.BasicNack, *amqp.BasicReject:
		return true
	}
	return false
}

// submit runs a client's command, after the channel's earlier ones.
func (ch *channel) submit(cmd command) {
	c := ch.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	if ch.busy || !isQuick(cmd.method) {
		ch.enqueue(cmd)
		return
	}
	ch.busy = true
	ch.execute(cmd)
	ch.busy = false
	ch.startExecutor()
}

// enqueue leaves a command to the channel's goroutine. The caller holds conn.mu.
func (ch *channel) enqueue(cmd command) {
	ch.commands = append(ch.commands, cmd)
	ch.conn.queued += cmd.bytes
	ch.startExecutor()
}

// startExecutor starts a goroutine if commands wait for none. The caller holds conn.mu.
func (ch *channel) startExecutor() {
	if !ch.busy && len(ch.commands) > 0 {
		ch.busy = true
		ch.conn.executors++
		go ch.executeAll()
	}
}

func (ch *channel) executeAll() {
	c := ch.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	for len(ch.commands) > 0 {
		cmd := ch.commands[0]
		ch.commands[0], ch.commands = command{}, ch.commands[1:]
		ch.execute(cmd)
		c.queued -= cmd.bytes
		c.progress.Broadcast()
	}
	ch.busy, ch.commands = false, nil
	c.executors--
}

// execute runs a command. The caller holds conn.mu, which execute unlocks meanwhile.
func (ch *channel) execute(cmd command) {
	c := ch.conn
	_, closes := cmd.method.(*amqp.ChannelClose)
	ignored := ch.released || ch.failure != nil
	c.mu.Unlock()
	err := cmd.fault
	switch {
	case cmd.run != nil:
		cmd.run()
	case closes:
		ch.close()
	case !ignored && err == nil:
		err = ch.dispatch(cmd)
	}
	c.mu.Lock()
	if c.countReserved(-cmd.bytes); err != nil {
		ch.failLater(err, cmd.id)
	}
}

func (ch *channel) dispatch(cmd command) *amqp.Error {
	switch m := cmd.method.(type) {
	case *amqp.BasicPublish:
		return ch.publish(m, cmd.publishing)
	case *amqp.BasicAck:
		return ch.acknowledge(m.Tag, m.Multiple, queue.Accept)
	case *amqp.BasicNack:
		return ch.acknowledge(m.Tag, m.Multiple, refusal(m.Requeue))
	case *amqp.BasicReject:
		return ch.acknowledge(m.Tag, false, refusal(m.Requeue))
	case *amqp.BasicRecover:
		return ch.answer(ch.recover(m.Requeue), false, &amqp.BasicRecoverOK{})
	case *amqp.BasicRecoverAsync:
		return ch.recover(m.Requeue)
	case *amqp.BasicQos:
		return ch.qos(m)
	case *amqp.BasicConsume:
		return ch.consume(m)
	case *amqp.BasicCancel:
		ch.cancel(m.Consumer)
		return ch.answer(nil, m.NoWait, &amqp.BasicCancelOK{Consumer: m.Consumer})
	case *amqp.BasicCancelOK: // some clients answer the broker's basic.cancel
		return nil
	case *amqp.BasicGet:
		return ch.get(m)
	case *amqp.ConfirmSelect:
		return ch.answer(ch.selectConfirms(), m.NoWait, &amqp.ConfirmSelectOK{})
	case *amqp.TxSelect:
		return ch.answer(ch.selectTransactions(), false, &amqp.TxSelectOK{})
	case *amqp.TxCommit:
		return ch.answer(ch.commit(), false, &amqp.TxCommitOK{})
	case *amqp.TxRollback:
		return ch.answer(ch.rollBack(), false, &amqp.TxRollbackOK{})
	case *amqp.AccessRequest:
		return ch.answer(nil, false, &amqp.AccessRequestOK{Ticket: 1})
	case *amqp.ChannelFlow:
		if !m.Active {
			return amqp.Errorf(amqp.NotImplemented, "active=false")
		}
		return ch.answer(nil, false, &amqp.ChannelFlowOK{Active: true})
	case *amqp.ChannelOpen:
		return amqp.Errorf(amqp.ChannelError, "second 'channel.open' seen")
	}
	return ch.dispatchTopology(cmd.method)
}

// answer sends the answer to a method, unless the method has failed or wants none.
func (ch *channel) answer(err *amqp.Error, noWait bool, m amqp.Method) *amqp.Error {
	if err == nil && !noWait {
		ch.conn.reply(ch.number, m)
	}
	return err
}

// failLater closes the channel with an error, or the connection if the error is hard. The channel
// runs no more methods. The caller holds conn.mu.
func (ch *channel) failLater(reason *amqp.Error, cause amqp.MethodID) {
	if reason.Code.Hard() {
		ch.conn.failLocked(reason, cause)
	}
	if ch.failure != nil {
		return
	}
	if !reason.Code.Hard() && reason.Code != amqp.NotFound { // programs ask for that one
		ch.server.notice("closing an AMQP channel", "peer", ch.conn.address(), "reason", reason)
	}
	ch.failure = new(reason.Close(cause))
	ch.enqueue(command{run: ch.release})
}

// close answers channel.close.
func (ch *channel) close() {
	ch.release()
	ch.conn.mu.Lock()
	defer ch.conn.mu.Unlock()
	ch.forget()
	ch.conn.send(ch.number, &amqp.ChannelCloseOK{})
}

// release ends the channel's consumers, requeues its unacknowledged messages, and waits until its
// publishes are stored. Then it reports the channel's failure, if there is one.
func (ch *channel) release() {
	if ch.released {
		return
	}
	c := ch.conn
	ch.released = true
	ch.endTransaction()
	ch.stopReplies()
	c.mu.Lock()
	consumers := slices.Collect(maps.Values(ch.consumers))
	ch.closeGetter()
	c.mu.Unlock()
	ch.stopConsumers(consumers...)
	ch.requeue()
	ch.awaitSettlements(ch.server.life) // first, so that the next single active consumer keeps the order
	ch.unregister(consumers...)

	c.mu.Lock()
	defer c.mu.Unlock()
	ch.ackTimer.stop()
	ch.awaitPublishes()
	if ch.closing = ch.failure != nil; ch.closing {
		c.send(ch.number, &amqp.ChannelClose{Close: *ch.failure})
	}
}

// forgetIfClosing handles channel.close-ok.
func (ch *channel) forgetIfClosing() {
	ch.conn.mu.Lock()
	defer ch.conn.mu.Unlock()
	if ch.closing {
		ch.forget()
	}
}

// forget frees the number of a released channel. The caller holds conn.mu.
func (ch *channel) forget() {
	if c := ch.conn; c.channels[ch.number] == ch {
		delete(c.channels, ch.number)
		c.free(channelBytes)
	}
}
