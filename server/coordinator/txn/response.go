package txn

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/parts"
)

// ErrorResponse answers a request to a transaction coordinator with err as a whole. It returns nil
// for requests that a transaction coordinator does not serve, and for AddPartitionsToTxn, which has
// an error for each partition.
//
// Deprecated: send the request with server.Server.Client. The broker builds its own refusals.
func ErrorResponse(req kmsg.Request, err *kerr.Error) kmsg.Response {
	switch kmsg.Key(req.Key()) {
	case kmsg.InitProducerID, kmsg.AddOffsetsToTxn, kmsg.EndTxn, kmsg.ListTransactions, kmsg.DescribeTransactions:
		return parts.Refuse(req, err)
	}
	return nil
}
