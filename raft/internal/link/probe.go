package link

import (
	"context"
	"errors"
	"time"
)

const (
	// probeEvery is the pause between two probes of a connection for appends and calls.
	probeEvery = 2 * time.Second
	// ProbeTimeout is how long such a connection may be without any response after a probe. The
	// requests before the probe get the time that they need at frameRate in addition.
	ProbeTimeout = writeTimeout
)

// Probe closes the connection if it falls silent, and returns when it is closed. A firewall may drop
// the packets of one connection while the heartbeats on another go on. TCP gives up only after many
// minutes, and appends have no time limit.
//
// A probe is a frame without heartbeats, which every node answers at once. Any response
// counts, because the probe may wait behind large appends.
func (c *Conn) Probe() {
	pause := time.NewTimer(probeEvery)
	defer pause.Stop()
	for {
		select {
		case <-c.done:
			return
		case <-pause.C:
		}
		before := c.responses.Load()
		ctx, cancel := context.WithTimeout(context.Background(),
			ProbeTimeout+time.Duration(c.unanswered.Load()/frameRate)*time.Second)
		answer, err := c.Request(ctx, FrameHeartbeats, nil, nil)
		cancel()
		if err == nil {
			c.pool.Put(answer)
		}
		if errors.Is(err, context.DeadlineExceeded) && c.responses.Load() == before {
			c.Close()
		}
		pause.Reset(probeEvery)
	}
}
