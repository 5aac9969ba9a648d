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
	if _, forwarded := w.(*httpserver.Recording); forwarded || !s.storage.health.Withdrawn() {
		return false
	}
	request := sqsRequest{r.Method, r.Host, r.URL.RequestURI(), r.Header, body, r.RemoteAddr, r.TLS != nil}
	brokers := s.leaders.Brokers()
	for _, i := range rand.Perm(len(brokers)) {
		if brokers[i] == s.node || !s.host.Accepts(brokers[i]) {
			continue
		}
		response, err := peer.Call(r.Context(), s.peers, brokers[i], sqsService, request)
		if errors.Is(err, peer.ErrNoService) {
			continue // after any other error the request may have had its effect
		}
		if err != nil {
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
	case !s.isReady():
		return response, errors.New(s.unavailable())
	}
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
