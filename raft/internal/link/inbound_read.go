package link

import (
	"bufio"
	"context"
	"encoding/binary"
	"time"
)

// ownMemory is how many bytes of requests a connection may hold outside the budgets of the node. So
// votes and small appends go on while the budgets are full.
const ownMemory = 64 << 10

// read reads a request that has begun. After an error the connection must end.
func (in *Inbound) read(ctx context.Context, r *bufio.Reader) (Frame, error) {
	late := r.Buffered() < FrameHeaderLen
	if late {
		if err := in.nc.SetReadDeadline(time.Now().Add(frameTimeout)); err != nil {
			return Frame{}, err
		}
	}
	header, err := r.Peek(FrameHeaderLen)
	if err != nil {
		return Frame{}, err
	}
	size := int64(binary.BigEndian.Uint32(header)) + 4
	held, err := in.reserve(ctx, min(max(size, smallRequest), inboundMemory))
	if err != nil {
		return Frame{}, err
	}
	f, err := in.readWhole(r, size, late || int64(r.Buffered()) < size)
	if err != nil {
		in.release(held)
		return Frame{}, err
	}
	f.cost, f.reservation = held.cost, held.reservation
	if f.reservation != nil {
		f.reservation.arrived.Store(true)
	}
	return f, nil
}

// readWhole reads a frame of size bytes. late says that the read needs a deadline.
func (in *Inbound) readWhole(r *bufio.Reader, size int64, late bool) (Frame, error) {
	if late {
		if err := in.nc.SetReadDeadline(time.Now().Add(frameTimeout + time.Duration(size/frameRate)*time.Second)); err != nil {
			return Frame{}, err
		}
	}
	f, err := ReadFrame(r, in.endpoint.Pool, MaxFrame)
	if err == nil && late {
		err = in.nc.SetReadDeadline(time.Time{})
	}
	return f, err
}

// reserve waits until the connection and the node have memory for a request. The result has only a
// cost and a reservation.
func (in *Inbound) reserve(ctx context.Context, cost int64) (held Frame, err error) {
	if err := in.memory.Acquire(ctx, cost); err != nil {
		return Frame{}, err
	}
	if in.own.Load()+cost <= ownMemory { // only this goroutine adds
		in.own.Add(cost)
		return Frame{cost: cost}, nil
	}
	reservation, err := in.frames.of(cost).acquire(ctx, cost, in.nc)
	return Frame{cost: cost, reservation: reservation}, err
}

// release undoes reserve.
func (in *Inbound) release(f Frame) {
	in.memory.Release(f.cost)
	if f.reservation != nil {
		f.reservation.release()
	} else {
		in.own.Add(-f.cost)
	}
}
