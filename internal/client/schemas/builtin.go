package schemas

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/rules/registering"
	"balsa/internal/tagged"
	"balsa/internal/wire"
	"balsa/protocol"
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
	switch _, err := (tunnel{cluster}).ask(ctx, nil); {
	case err == nil:
		return Builtin(cluster), nil
	case errors.Is(err, errOff), strings.Contains(err.Error(), "broker is too old"): // franz-go's, for Kafka before 2.8
		return nil, nil
	default:
		return nil, fmt.Errorf("ask whether the cluster has a schema registry: %w", err)
	}
}

// Builtin says whether the session uses the cluster's own registry.
func (s *Session) Builtin() bool { return s != nil && s.registry.builtin }

var errOff = errors.New("this node has no schema registry")

// offAnswer stands for the answer of a node without a registry, while others have one. Once there is a schema,
// all nodes answer. So the subject does not exist.
const offAnswer = `{"error_code": 40401, "message": "A node has no schema registry. Give each one --registry-listen."}`

// tunnel carries HTTP requests in DescribeCluster.
type tunnel struct{ cluster kmsg.Requestor }

func (t tunnel) ask(ctx context.Context, call []byte) ([]byte, error) {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.UnknownTags.Set(tagged.Registry, call)
	resp, err := req.RequestWith(ctx, t.cluster)
	if err != nil {
		return nil, err
	}
	if !protocol.HasTag(&resp.UnknownTags, tagged.Registry) {
		if len(call) == 0 { // other brokers may refuse the request for any reason
			return nil, errOff
		}
		return nil, cmp.Or(kerr.ErrorForCode(resp.ErrorCode), errOff)
	}
	return protocol.BytesTag(&resp.UnknownTags, tagged.Registry), nil
}

// RoundTrip implements http.RoundTripper.
func (t tunnel) RoundTrip(req *http.Request) (_ *http.Response, err error) {
	call := registering.Call{Method: req.Method, Target: req.URL.RequestURI()}
	if req.Body != nil {
		call.Body, err = io.ReadAll(req.Body)
		if err = errors.Join(err, req.Body.Close()); err != nil {
			return nil, err
		}
	}
	raw, err := t.ask(req.Context(), wire.Append(nil, &call))
	answer := registering.Answer{Status: http.StatusNotFound, Body: []byte(offAnswer)}
	if err == nil {
		err = wire.Decode(raw, &answer)
	}
	if err != nil && !errors.Is(err, errOff) {
		return nil, err
	}
	return &http.Response{
		StatusCode: int(answer.Status), Header: http.Header{}, Body: io.NopCloser(bytes.NewReader(answer.Body)),
	}, nil
}
