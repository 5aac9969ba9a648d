package metadata

import (
	"math"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ProducerIDBlock is the number of producer ids in a block, as in Kafka.
const ProducerIDBlock = 1000

// allocateProducerIDs answers AllocateProducerIDs with a new block.
func (d *Decider) allocateProducerIDs(img *Image, req *kmsg.AllocateProducerIDsRequest) Decision {
	resp := req.ResponseKind().(*kmsg.AllocateProducerIDsResponse)
	if img.NextProducer > math.MaxInt64-ProducerIDBlock {
		resp.ErrorCode = kerr.UnknownServerError.Code // all ids are used up; Kafka gives the same answer
		return Decision{Response: resp}
	}
	resp.ProducerIDStart, resp.ProducerIDLen = img.NextProducer, ProducerIDBlock
	return Decision{
		Records:  []Record{ProducerIDsAllocated{Next: img.NextProducer + ProducerIDBlock}},
		Response: resp,
	}
}
