package metadata

import (
	"fmt"

	"balsa/raft"
)

// SecurityProtocol says how clients connect to a listener. The numbers are Kafka's.
type SecurityProtocol int16

// The security protocols, under Kafka's names.
const (
	Plaintext     SecurityProtocol = 0
	SSL           SecurityProtocol = 1 // TLS
	SASLPlaintext SecurityProtocol = 2
	SASLSSL       SecurityProtocol = 3
)

// String returns Kafka's name of the protocol.
func (p SecurityProtocol) String() string {
	switch p {
	case Plaintext:
		return "PLAINTEXT"
	case SSL:
		return "SSL"
	case SASLPlaintext:
		return "SASL_PLAINTEXT"
	case SASLSSL:
		return "SASL_SSL"
	}
	return fmt.Sprintf("protocol %d", int16(p))
}

// Endpoint is the address of one of a broker's listeners, as advertised to clients.
type Endpoint struct {
	Name     string // of the listener
	Host     string
	Port     int32
	Protocol SecurityProtocol
}

// ForListener returns the image for clients that came by a listener: Host and Port of each broker are
// the address of its listener of that name, and brokers without one are missing. An empty name means
// the first listener of each broker.
func (img *Image) ForListener(name string) *Image {
	several := false
	for _, b := range img.Brokers {
		several = several || len(b.Endpoints) > 0
	}
	if name == "" || !several {
		return img
	}
	seen := *img
	seen.Brokers = make(map[raft.NodeID]Broker, len(img.Brokers))
	for id, b := range img.Brokers {
		if len(b.Endpoints) == 0 && name == ClientListener { // it has just the default listener
			seen.Brokers[id] = b
		}
		for _, e := range b.Endpoints {
			if e.Name == name {
				b.Host, b.Port = e.Host, e.Port
				seen.Brokers[id] = b
			}
		}
	}
	return &seen
}
