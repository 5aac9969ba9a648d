// Package facts has the types for the facts about an API that more than one package needs. The
// facts themselves are in the table of package handler.
package facts

// API holds the facts about one API. The zero value fits an API that is not served.
type API struct {
	At Place
	Is Traits
}

// Place says which brokers can answer a request.
type Place uint8

// The places.
const (
	// AnyBroker answers by itself, or passes the request on to the controller.
	AnyBroker Place = iota
	// Leaders of the partitions in the request answer for their partitions.
	Leaders
	// GroupCoordinator is the coordinator of the request's group.
	GroupCoordinator
	// TransactionCoordinator is the coordinator of the request's transactional id.
	TransactionCoordinator
	// Coordinators of the groups or transactional ids in the request answer for their ids.
	Coordinators
	// Everybody means that each broker has a part of the answer.
	Everybody
)

// Traits is a set of the properties below.
type Traits uint8

// The traits.
const (
	// Heavy requests are administrative, and the answer to a large one may need much memory and
	// time. A broker processes only one large heavy request at a time.
	Heavy Traits = 1 << iota
	// Repeatable requests do no harm if they are carried out twice. The gateway sends them again
	// after a broken connection. It matters only if the place is not AnyBroker.
	Repeatable
	// Awaited requests change the metadata, and their answer waits until all live brokers have the
	// change. So the client's next request succeeds on any broker.
	Awaited
	// Confirmed requests read the metadata. The broker first confirms that it has every change that
	// was acknowledged before, so it never denies what exists.
	Confirmed
)

// Has reports whether t includes a trait.
func (t Traits) Has(trait Traits) bool { return t&trait != 0 }
