package handler

import (
	"maps"
	"net/netip"
	"strings"

	"balsa/server/metadata"
)

// origin decides which addresses of the brokers a client is told.
type origin struct {
	listener string // by which the client came
	host     string // of the client, in Kafka's notation
}

func (r *Request) origin() origin { return origin{r.Caller.Listener, r.Caller.Host} }

// imageFor returns the metadata with the addresses for the client of a request.
func (b *Broker) imageFor(r *Request) *metadata.Image { return b.imageFrom(r.origin()) }

func (b *Broker) imageFrom(o origin) *metadata.Image {
	img := b.Metadata.Image().ForListener(o.listener)
	if b.OwnAddress == nil {
		return img
	}
	own, registered := img.Brokers[b.Node]
	client, err := netip.ParseAddr(strings.TrimPrefix(o.host, "/"))
	if !registered || err != nil {
		return img
	}
	var differs bool
	if own.Host, own.Port, differs = b.OwnAddress(o.listener, client); !differs {
		return img
	}
	seen := *img
	seen.Brokers = maps.Clone(img.Brokers)
	seen.Brokers[b.Node] = own
	return &seen
}
