package raft

import (
	"context"
	"fmt"
	"time"

	"balsa/internal/wire"
)

// greet learns which node calls. It returns false if the connection served another purpose and is
// done.
func (in *inbound) greet(ctx context.Context) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, greetTimeout)
	defer cancel()
	if err := in.nc.SetDeadline(time.Now().Add(greetTimeout)); err != nil {
		return false, err
	}
	if in.host.secure != nil {
		nc, err := in.host.secure(ctx, in.nc)
		if nc == nil || err != nil {
			return false, err
		}
		in.nc, in.out.nc = nc, nc
	}
	f, err := readFrame(in.nc, &in.host.pool, maxHello)
	if err != nil {
		return false, fmt.Errorf("read hello: %w", err)
	}
	if f.typ != frameHello {
		return false, fmt.Errorf("%w: want hello, got type %#x", errFrame, f.typ)
	}
	h, err := decodeHello(f.body)
	if err == nil {
		err = in.admit(h)
	}
	if err != nil {
		in.respond(f, nil, err)
		return false, err
	}
	in.caller.hello = h
	answer := hello{from: in.host.node, to: h.from, class: h.class, incarnation: in.host.incarnation}
	if h.incarnation != anonymous {
		answer.mark, answer.cluster = markAnswer, in.host.cluster()
	}
	in.respond(f, wire.Append(nil, &answer), nil)
	if h.incarnation != anonymous {
		if err := in.greetRoster(); err != nil {
			return false, err
		}
	}
	return true, in.nc.SetDeadline(time.Time{})
}

// admit returns an error if the caller must not send requests to this node.
func (in *inbound) admit(h hello) error {
	if h.to != in.host.node && h.to != NoNode { // NoNode: see Introduce
		return fmt.Errorf("caller wants node %d, this is node %d", h.to, in.host.node)
	}
	if h.from < 0 {
		return fmt.Errorf("%w: node id %d", errFrame, h.from)
	}
	if in.host.identify != nil {
		if err := in.host.identify(in.nc, h.from); err != nil {
			return err
		}
	}
	if own := in.host.cluster(); own != "" && h.cluster != "" && h.cluster != own {
		// The metadata group and the coordinator shards have the same ids in every cluster. Without
		// this check one cluster could overwrite the logs of another.
		return fmt.Errorf("node %d has the data of cluster %s, but node %d that of cluster %s",
			h.from, h.cluster, in.host.node, own)
	}
	if h.incarnation == anonymous {
		return nil // it is no member, and asks one question
	}
	return h.checkMark(markCall)
}
