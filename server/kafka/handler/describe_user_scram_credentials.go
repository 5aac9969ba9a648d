package handler

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/server/metadata"
)

// describeUserSCRAMCredentials answers DescribeUserScramCredentials.
func (b *Broker) describeUserSCRAMCredentials(_ context.Context, _ *Request, req *kmsg.DescribeUserSCRAMCredentialsRequest) kmsg.Response {
	return metadata.DescribeSCRAM(b.Metadata.Image(), req)
}
