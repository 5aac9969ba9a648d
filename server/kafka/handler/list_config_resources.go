package handler

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/server/metadata"
)

// listConfigResources answers ListConfigResources from this node's image.
func (b *Broker) listConfigResources(_ context.Context, _ *Request, req *kmsg.ListConfigResourcesRequest) kmsg.Response {
	return metadata.ListConfigResources(b.Metadata.Image(), req)
}
