package schemas

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/wire"
	"balsa/protocol"
	"balsa/protocol/rules/registering"
	"balsa/protocol/tagged"
)

// Builtin returns the client of a cluster's own registry. Its calls travel in Kafka's requests, so they have
// the login and the rights of that connection. It sends no request.
func Builtin(cluster kmsg.Requestor) *Registry {
	r, _ := New(Config{URL: "http://balsa", Transport: tunnel{cluster}}) // the URL is valid
	r.builtin, r.cache.idsLag = true, false
	return r
}

// FindBuiltin is Builtin, but returns nil if the cluster has no registry.
func FindBuiltin(ctx context.Context, cluster kmsg.Requestor) (*Registry, error) {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "balsa-cli", "1"
	req.UnknownTags.Set(tagged.HasRegistry, nil)
	resp, err := req.RequestWith(ctx, cluster)
	if err != nil {
		return nil, fmt.Errorf("ask whether the cluster has a schema registry: %w", err)
	}
	if !protocol.HasTag(&resp.UnknownTags, tagged.HasRegistry) {
		return nil, nil
	}
	return Builtin(cluster), nil
}

// Builtin says whether the session uses the cluster's own registry.
func (s *Session) Builtin() bool { return s != nil && s.registry.builtin }

// offAnswer stands for the answer of a node without a registry, while others have one. Once there is a schema,
// all nodes answer. So the subject does not exist.
const offAnswer = `{"error_code": 40401, "message": "A node has no schema registry. Give each one --registry-listen."}`

// tunnel carries HTTP requests in DescribeCluster.
type tunnel struct{ cluster kmsg.Requestor }

// RoundTrip implements http.RoundTripper.
func (t tunnel) RoundTrip(req *http.Request) (_ *http.Response, err error) {
	call := registering.Call{Method: req.Method, Target: req.URL.RequestURI()}
	if req.Body != nil {
		call.Body, err = io.ReadAll(req.Body)
		if err = errors.Join(err, req.Body.Close()); err != nil {
			return nil, err
		}
	}
	carrier := kmsg.NewPtrDescribeClusterRequest()
	carrier.UnknownTags.Set(tagged.Registry, wire.Append(nil, &call))
	resp, err := carrier.RequestWith(req.Context(), t.cluster)
	if err != nil {
		return nil, err
	}
	answer := registering.Answer{Status: http.StatusNotFound, Body: []byte(offAnswer)}
	if err = kerr.ErrorForCode(resp.ErrorCode); protocol.HasTag(&resp.UnknownTags, tagged.Registry) {
		err = wire.Decode(protocol.BytesTag(&resp.UnknownTags, tagged.Registry), &answer)
	}
	if err != nil {
		return nil, err
	}
	return &http.Response{
		StatusCode: int(answer.Status), Header: http.Header{}, Body: io.NopCloser(bytes.NewReader(answer.Body)),
	}, nil
}
