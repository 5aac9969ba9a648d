// Package extension declares methods that balsa's own types have beyond a released interface, which
// cannot grow. One package finds them by a type assertion, at the place where the value enters.
// Another implements them, and says so with "var _". Both name the interface here, so a method that
// no longer fits fails the build, and does not switch a feature off.
//
// Type parameters stand for types of higher layers.
package extension

import (
	"log/slog"
)

// NearClient is a queue.Client in the process of a broker.
type NearClient interface {
	// Node returns the id of that broker. Requests to it need no connection.
	Node() int32
	// Leaders describes a topic by that broker's metadata, without a request. ok is false unless the
	// caller may describe the topic, and each partition has a leader. A Metadata request then says why.
	Leaders(topic string) (_ Leaders, ok bool)
}

// Leaders has the facts of a topic that sending and acknowledging need.
type Leaders struct {
	ID      [16]byte
	Nodes   []int32 // by partition
	IsQueue bool
	// Content and Keyless are those of queueing.Placement.
	Content, Keyless bool
}

// LocalLeaders is a gateway.Local that implements NearClient.Leaders.
type LocalLeaders[Caller any] interface {
	Leaders(caller Caller, topic string) (_ Leaders, ok bool)
}

// Versioned is a wire.Message that decides which version of the metadata its call requires.
type Versioned interface {
	// RequiredMetadata gets the caller's version, or 0 if its release sends no basis. A starting
	// broker needs the caller's version in any case, because its own may be of any age.
	RequiredMetadata(callers uint64) uint64
}

// Leveled is a slog.Handler whose level can change; see server.LeveledHandler.
type Leveled interface {
	LogLevel() *slog.LevelVar
}
