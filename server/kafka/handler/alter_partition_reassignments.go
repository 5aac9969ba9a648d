package handler

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// alterPartitionReassignments answers AlterPartitionReassignments: it starts, changes and cancels
// reassignments. The partitions' leaders carry them out.
func (b *Broker) alterPartitionReassignments(ctx context.Context, r *Request, req *kmsg.AlterPartitionAssignmentsRequest) kmsg.Response {
	resp, err := control[*kmsg.AlterPartitionAssignmentsResponse](ctx, b, r.Caller.Principal, req, req.TimeoutMillis)
	if err != nil {
		resp = controlRefusal(req, err).(*kmsg.AlterPartitionAssignmentsResponse)
		resp.AllowReplicationFactorChange = req.AllowReplicationFactorChange
	}
	return resp
}
