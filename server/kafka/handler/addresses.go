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

// guide is a Metadata whose node tells some clients another address than the advertised one.
type guide interface {
	OwnAddress(listener string, client netip.Addr) (host string, port int32, ok bool)
}

// imageFor returns the metadata with the addresses for the client of a request.
func (b *Broker) imageFor(r *Request) *metadata.Image { return b.imageFrom(r.origin()) }

func (b *Broker) imageFrom(o origin) *metadata.Image {
	img := b.Metadata.Image().ForListener(o.listener)
	g, guides := b.Metadata.(guide)
	if !guides {
		return img
	}
	own, registered := img.Brokers[b.Node]
	client, err := netip.ParseAddr(strings.TrimPrefix(o.host, "/"))
	if !registered || err != nil {
		return img
	}
	var differs bool
	if own.Host, own.Port, differs = g.OwnAddress(o.listener, client); !differs {
		return img
	}
	seen := *img
	seen.Brokers = maps.Clone(img.Brokers)
	seen.Brokers[b.Node] = own
	return &seen
}
