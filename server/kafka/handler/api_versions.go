package handler

import (
	"context"
	"regexp"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/invariant"
	"balsa/protocol/kafkaerr"
	"balsa/server/metadata"
)

// softwareName matches the client names and versions that KIP-511 allows. They appear in metrics
// and logs.
var softwareName = regexp.MustCompile(`^[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?$`)

// apiVersions answers ApiVersions.
func (b *Broker) apiVersions(_ context.Context, r *Request, req *kmsg.ApiVersionsRequest) kmsg.Response {
	resp := newResponse[*kmsg.ApiVersionsResponse](req)
	resp.ApiKeys = make([]kmsg.ApiVersionsResponseApiKey, 0, 64)
	if req.Version >= 3 && (!softwareName.MatchString(req.ClientSoftwareName) || !softwareName.MatchString(req.ClientSoftwareVersion)) {
		resp.ErrorCode = kerr.InvalidRequest.Code
		return resp
	}
	if err := b.checkTarget(req); err != nil {
		resp.ErrorCode = err.Code
		return resp
	}
	for _, a := range apis() {
		resp.ApiKeys = append(resp.ApiKeys, apiVersionsKey(a))
	}
	if req.Version >= 3 {
		addFeatures(resp, b.Metadata.Image())
		b.markRegistry(req, resp)
	}
	if r.Header.ClientID == kafkaerr.ObserverID && (b.isolated() || b.starting()) {
		kafkaerr.MarkUnavailable(&resp.UnknownTags, b.unavailable())
	}
	return resp
}

// checkTarget refuses a client that means to reach another node or another cluster (KIP-1242): the
// address in its metadata has changed hands. A node that does not know its cluster's id yet
// compares only the node id.
func (b *Broker) checkTarget(req *kmsg.ApiVersionsRequest) *kerr.Error {
	switch ours := b.Metadata.Image().ClusterID; {
	case req.Version < 5 || req.ClusterID == nil && req.NodeID == -1:
		return nil
	case req.ClusterID == nil || req.NodeID == -1:
		return kerr.InvalidRequest
	case req.NodeID != int32(b.Node) || ours != "" && *req.ClusterID != ours:
		return kerr.RebootstrapRequired
	}
	return nil
}

// addFeatures adds the supported and the finalized features (KIP-584). Up to version 3 a supported
// feature with a minimum level of 0 is left out, because Java clients of that time fail on it
// (KAFKA-17011).
func addFeatures(resp *kmsg.ApiVersionsResponse, img *metadata.Image) {
	for _, f := range metadata.SupportedFeatures() {
		if f.Min > 0 || resp.Version >= 4 {
			s := kmsg.NewApiVersionsResponseSupportedFeature()
			s.Name, s.MinVersion, s.MaxVersion = f.Name, f.Min, f.Max
			resp.SupportedFeatures = append(resp.SupportedFeatures, s)
		}
		if level := img.Feature(f.Name); level > 0 {
			s := kmsg.NewApiVersionsResponseFinalizedFeature()
			s.Name, s.MinVersionLevel, s.MaxVersionLevel = f.Name, level, level
			resp.FinalizedFeatures = append(resp.FinalizedFeatures, s)
		}
	}
	resp.FinalizedFeaturesEpoch = int64(img.Version)
}

// unsupportedApiVersions answers an ApiVersions request of a version that is not served. It uses
// version 0, which every client can read, and names the versions of ApiVersions that the client may
// use.
func unsupportedApiVersions(a api) kmsg.Response {
	resp := kmsg.NewPtrApiVersionsResponse()
	resp.ErrorCode = kerr.UnsupportedVersion.Code
	resp.ApiKeys = []kmsg.ApiVersionsResponseApiKey{apiVersionsKey(a)}
	return resp
}

func apiVersionsKey(a api) kmsg.ApiVersionsResponseApiKey {
	k := kmsg.NewApiVersionsResponseApiKey()
	k.ApiKey, k.MinVersion, k.MaxVersion = int16(a.key), a.min, a.max
	return k
}

// newResponse returns an empty response to req, with the same version.
func newResponse[R kmsg.Response](req kmsg.Request) R {
	resp, ok := req.ResponseKind().(R)
	invariant.Check(ok, "%T is not answered with this type", req)
	return resp
}
