package amqp

import (
	"slices"
	"time"
)

// A message that finds no room in the node's memory goes back to its queue. Its consumer gets no credit
// until there is room. The clients that hold the memory keep their connections: a worker with one thread
// reads nothing while it works.

// starve pauses a consumer until its connection has room for a message. The caller holds conn.mu.
func (c *consumer) starve(bytes int) {
	s := c.channel.server
	c.needs = bytes + 1
	if err := c.channel.conn.refuseOversized(c.needs); err != nil {
		c.channel.conn.failLocked(err, consumeID)
		return
	}
	c.channel.refreshLine(nil) // others may wait behind it
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.starved = append(s.starved, c); len(s.starved) == 1 {
		time.AfterFunc(roomPause, s.resumeStarved)
	}
}

// resumeStarved resumes the consumers for which there is room, the oldest first.
func (s *Server) resumeStarved() {
	s.mu.Lock()
	waiting := slices.Clone(s.starved)
	s.mu.Unlock()
	n, promised := len(waiting), map[string]int{} // by user, or all would get their messages for the room of one
	waiting = slices.DeleteFunc(waiting, func(c *consumer) bool {
		conn := c.channel.conn
		conn.mu.Lock()
		defer conn.mu.Unlock()
		fits := conn.hasOutputRoom(promised[conn.user]+c.needs) && s.channels.Fits(conn.user, unackedBytes)
		if fits {
			promised[conn.user] += c.needs
			c.needs = 0
			c.refresh()
		}
		return fits || c.stopped
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.starved = append(waiting, s.starved[n:]...); len(s.starved) > 0 {
		time.AfterFunc(roomPause, s.resumeStarved)
	}
}
