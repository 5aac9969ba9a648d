package raft

import (
	"errors"
	"fmt"

	hraft "github.com/hashicorp/raft"

	"balsa/internal/wire"
	"balsa/log"
)

// position is a point in a group's log from which a replica can continue, with its membership and
// the state of the state machine there. A group saves it in its log's checkpoint. A leader sends it
// to a follower that is behind the log start.
type position struct {
	index       log.Index // the last entry before the point
	term        log.Epoch // of the entry at index
	config      hraft.Configuration
	configIndex uint64
	// machineIndex is the last entry that machine covers. In a position that a leader sends it may
	// be beyond index. The receiver then does not apply the entries up to it again.
	machineIndex log.Index
	// baseOffset is the Kafka offset of the next entry. It is used when a log is reset to the
	// position.
	baseOffset log.Offset
	machine    []byte
}

const positionVersion = 1

var errPosition = errors.New("malformed raft position")

// Fields implements wire.Message.
func (p *position) Fields(f *wire.Fields) {
	const leastServer = 2
	f.Version(positionVersion)
	wire.Fixed64(f, &p.index)
	wire.Fixed32(f, &p.term)
	wire.Fixed64(f, &p.machineIndex)
	wire.Fixed64(f, &p.baseOffset)
	wire.Fixed64(f, &p.configIndex)
	wire.ListOrNil(f, &p.config.Servers, leastServer, func(s *hraft.Server) {
		node := parseNode(string(s.ID))
		wire.Byte(f, &s.Suffrage)
		if wire.Int(f, &node); f.Reading() {
			*s = server(node, s.Suffrage)
		}
	})
	f.Rest(&p.machine)
}

func (p position) encode() []byte { return wire.Append(make([]byte, 0, 64+len(p.machine)), &p) }

func decodePosition(b []byte) (position, error) {
	var p position
	if err := wire.Decode(b, &p); err != nil {
		return position{}, fmt.Errorf("%w: %w", errPosition, err)
	}
	return p, nil
}

func server(n NodeID, suffrage hraft.ServerSuffrage) hraft.Server {
	return hraft.Server{Suffrage: suffrage, ID: hraft.ServerID(n.server()), Address: hraft.ServerAddress(n.server())}
}

func voterConfiguration(voters []NodeID) hraft.Configuration {
	var c hraft.Configuration
	for _, v := range voters {
		c.Servers = append(c.Servers, server(v, hraft.Voter))
	}
	return c
}
