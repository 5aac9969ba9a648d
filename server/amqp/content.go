package amqp

import (
	"balsa/protocol/amqp"
	"balsa/protocol/rules/routing"
)

// assembly puts a published message together from its frames.
type assembly struct {
	command // basic.publish; its method is nil between two messages

	missing uint64 // bytes of the body; 0: the header is next
}

// handleFrame handles a frame of the channel. Only the reader calls it.
func (ch *channel) handleFrame(f amqp.Frame, cmd *command) *amqp.Error {
	a := &ch.assembly
	if a.method == nil {
		return ch.handleMethod(f, cmd)
	}
	cmd.id = a.id
	var err *amqp.Error
	if a.missing == 0 {
		err = ch.handleHeader(f)
	} else {
		err = a.addBody(f)
	}
	if err != nil || a.missing > 0 {
		return err
	}
	if a.publishing != nil {
		ch.submit(a.command)
	}
	*a = assembly{}
	return nil
}

func (ch *channel) handleMethod(f amqp.Frame, cmd *command) *amqp.Error {
	switch cmd.method.(type) {
	case nil:
		return amqp.Errorf(amqp.UnexpectedFrame, "expected method frame, got non method frame instead")
	case *amqp.BasicPublish:
		ch.assembly.command = *cmd
	case *amqp.ChannelCloseOK: // at once, because channel.open may follow
		ch.forgetIfClosing()
	default:
		if len(f.Payload) > smallMethod || !ch.isReadyFor(cmd.method) {
			cmd.bytes = commandBytes + decodedRatio*len(f.Payload)
			if err := ch.conn.reserve(cmd.bytes); err != nil {
				return err
			}
		}
		ch.submit(*cmd)
	}
	return nil
}

// smallMethod is the size of a method that needs no memory of its own if it runs next. So a client
// can consume while its publishes wait.
const smallMethod = 256

// isReadyFor says whether a method would run next, and has room for its answer.
func (ch *channel) isReadyFor(m amqp.Method) bool {
	ch.conn.mu.Lock()
	defer ch.conn.mu.Unlock()
	return len(ch.commands) == 0 && (isQuick(m) || ch.conn.hasOutputRoom(0))
}

func (ch *channel) handleHeader(f amqp.Frame) (err *amqp.Error) {
	if f.Type != amqp.FrameHeader {
		return amqp.Errorf(amqp.UnexpectedFrame,
			"expected content header for class 60, got non content header frame instead")
	}
	a, p := &ch.assembly, &publishing{channel: ch}
	if a.missing, err = amqp.DecodeHeader(f.Payload, &p.Properties); err != nil {
		return err
	}
	if a.missing > routing.MaxMessageBytes { // its body is skipped
		ch.submit(command{id: a.id, fault: tooLarge(a.missing)})
		return nil
	}
	p.bytes = commandBytes + decodedRatio*len(f.Payload) + int(a.missing)
	if err := ch.conn.reserve(p.bytes); err != nil {
		return err
	}
	p.Body = make([]byte, 0, a.missing)
	a.publishing, a.bytes = p, p.bytes
	return nil
}

func (a *assembly) addBody(f amqp.Frame) *amqp.Error {
	if f.Type != amqp.FrameBody {
		return amqp.Errorf(amqp.UnexpectedFrame, "expected content body, got non content body frame instead")
	}
	if uint64(len(f.Payload)) > a.missing {
		return amqp.Errorf(amqp.FrameError, "a body is longer than its header says")
	}
	if a.missing -= uint64(len(f.Payload)); a.publishing != nil {
		a.publishing.Body = append(a.publishing.Body, f.Payload...)
	}
	return nil
}

func tooLarge(size uint64) *amqp.Error {
	return failed("message size %d is larger than configured max size %d", size, routing.MaxMessageBytes)
}
