package server

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"maps"
	"math/rand/v2"
	"net/http"

	"balsa/internal/httpserver"
	"balsa/raft"
	"balsa/server/gateway"
	"balsa/server/peer"
)

// An SQS client knows only one address. So a withdrawn node forwards its requests unchanged. The other
// node checks the signature and the rights, because this one's metadata may be stale.

const sqsService peer.Service[sqsRequest, sqsResponse] = peer.SQS

type sqsRequest struct {
	ID uint64 `json:"id"`
	// Cancel ends the request with this ID, because its client has gone. It would otherwise lock messages for nobody.
	Cancel bool `json:"cancel,omitempty"`

	Method string      `json:"method"`
	Host   string      `json:"host"`
	URI    string      `json:"uri"`
	Header http.Header `json:"header"`
	Body   []byte      `json:"body"`
	Client string      `json:"client"` // host:port
	TLS    bool        `json:"tls,omitempty"`
}

// Fields implements peer.Message.
func (r *sqsRequest) Fields(f *peer.Fields) { f.JSON(r) }

type sqsResponse struct{ httpserver.Recording }

// Fields implements peer.Message.
func (r *sqsResponse) Fields(f *peer.Fields) { f.JSON(r) }

// forwardSQS implements sqs.Config.Forward.
func (s *Server) forwardSQS(w http.ResponseWriter, r *http.Request, body []byte) bool {
	if _, forwarded := w.(*httpserver.Recording); forwarded || !s.nodes.Withdrawn() {
		return false
	}
	request := sqsRequest{
		ID: rand.Uint64(), Method: r.Method, Host: r.Host, URI: r.URL.RequestURI(), Header: r.Header, Body: body,
		Client: r.RemoteAddr, TLS: r.TLS != nil,
	}
	brokers := s.nodes.Brokers()
	for _, i := range rand.Perm(len(brokers)) {
		if brokers[i] == s.node || !s.nodes.Serves(brokers[i], peer.SQS) {
			continue
		}
		response, err := peer.Call(r.Context(), s.peers, brokers[i], sqsService, request)
		if errors.Is(err, peer.ErrNoService) {
			continue // after any other error the request may have had its effect
		}
		if err != nil {
			cancel := sqsRequest{ID: request.ID, Cancel: true}
			_, _ = peer.Call(context.WithoutCancel(r.Context()), s.peers, brokers[i], sqsService, cancel)
			return false
		}
		maps.Copy(w.Header(), response.Headers)
		w.Header().Set("Connection", "close") // a load balancer then chooses another node
		w.WriteHeader(response.Status)
		_, _ = w.Write(response.Body) // the client may be gone
		return true
	}
	return false
}

// serveForwardedSQS answers a request that a withdrawn node has forwarded.
func (s *Server) serveForwardedSQS(ctx context.Context, _ raft.NodeID, q sqsRequest) (sqsResponse, error) {
	response := sqsResponse{httpserver.Recording{Status: http.StatusOK, Headers: http.Header{}}}
	switch {
	case !s.trustsPeers(): // ACLs may depend on the client's host
		return response, gateway.ErrUntrusted
	case !s.stage.isReady():
		return response, errors.New(s.unavailable())
	case q.Cancel:
		if cancel, ok := s.frontEnds.forwarded.Load(q.ID); ok {
			cancel.(context.CancelFunc)()
		}
		return response, nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s.frontEnds.forwarded.Store(q.ID, cancel)
	defer s.frontEnds.forwarded.Delete(q.ID)
	r, err := http.NewRequestWithContext(ctx, q.Method, q.URI, bytes.NewReader(q.Body))
	if err != nil {
		return response, err
	}
	if r.Host, r.Header, r.RemoteAddr, r.RequestURI = q.Host, q.Header, q.Client, q.URI; q.TLS {
		r.TLS = &tls.ConnectionState{}
	}
	s.frontEnds.sqsHandler.ServeHTTP(&response.Recording, r)
	return response, nil
}
