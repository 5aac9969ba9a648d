package group

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/parts"
)

func joinError(memberID string, err *kerr.Error) *kmsg.JoinGroupResponse {
	r := kmsg.NewPtrJoinGroupResponse()
	r.Generation = -1
	r.MemberID = memberID
	r.ErrorCode = err.Code
	return r
}

func syncError(err *kerr.Error) *kmsg.SyncGroupResponse {
	r := kmsg.NewPtrSyncGroupResponse()
	r.ErrorCode = err.Code
	return r
}

// nullable returns nil for "", because Kafka's clients expect null for a missing protocol.
func nullable(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}

func code(err *kerr.Error) int16 {
	if err == nil {
		return 0
	}
	return err.Code
}

// ErrorResponse returns a response to a whole group request with err, in the field that the clients
// of that request check. It returns nil if req is not a group request.
//
// Deprecated: send the request with server.Server.Client. The broker builds its own refusals.
func ErrorResponse(req kmsg.Request, err *kerr.Error) kmsg.Response {
	switch kmsg.Key(req.Key()) {
	case kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat, kmsg.LeaveGroup, kmsg.ListGroups, kmsg.DescribeGroups, kmsg.DeleteGroups,
		kmsg.OffsetCommit, kmsg.TxnOffsetCommit, kmsg.OffsetFetch, kmsg.OffsetDelete,
		kmsg.ConsumerGroupHeartbeat, kmsg.ConsumerGroupDescribe, kmsg.StreamsGroupHeartbeat, kmsg.StreamsGroupDescribe,
		kmsg.ShareGroupHeartbeat, kmsg.ShareGroupDescribe, kmsg.DescribeShareGroupOffsets, kmsg.AlterShareGroupOffsets, kmsg.DeleteShareGroupOffsets:
		return parts.Refuse(req, err)
	}
	return nil
}
