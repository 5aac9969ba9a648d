package coordinator

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/parts"
	"balsa/server/coordinator/group"
)

// handleShare answers the requests about share groups.
func (h *Host) handleShare(ctx context.Context, client group.Client, req kmsg.Request) kmsg.Response {
	if h.config.Shares == nil {
		return parts.Refuse(req, kerr.UnsupportedVersion)
	}
	switch req := req.(type) {
	case *kmsg.ShareGroupHeartbeatRequest:
		return h.askGroup(ctx, client, req.GroupID, req)
	case *kmsg.ShareGroupDescribeRequest:
		return askEach(req, req.GroupIDs, h.groupAsker(ctx, client))
	case *kmsg.DescribeShareGroupOffsetsRequest:
		return h.describeShareOffsets(ctx, client, req)
	case *kmsg.AlterShareGroupOffsetsRequest:
		return h.askGroup(ctx, client, req.GroupID, req)
	case *kmsg.DeleteShareGroupOffsetsRequest:
		return h.askGroup(ctx, client, req.GroupID, req)
	}
	panic(fmt.Sprintf("not a request about share groups: %s", kmsg.NameForKey(req.Key())))
}
