package bridge

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"maps"
	"math/rand/v2"
	"net/http"
	"sync"

	"balsa/internal/httpserver"
	"balsa/internal/wire"
	"balsa/raft"
	"balsa/server/access"
	"balsa/server/kafka/gateway"
	"balsa/server/node/nodes"
	"balsa/server/node/peer"
)

// An SQS client knows only one address. So a withdrawn node forwards its requests unchanged. The other
// node checks the signature and the rights, because this one's metadata may be stale.

const sqsService peer.Service[sqsRequest, sqsResponse] = peer.SQS

type sqsRequest struct {
	ID uint64 `json:"id"`
	// Cancel ends the request with this ID, because its client has gone. It would otherwise lock messages for nobody.
	Cancel bool `json:"cancel,omitzero"`

	Method string      `json:"method"`
	Host   string      `json:"host"`
	URI    string      `json:"uri"`
	Header http.Header `json:"header"`
	Body   []byte      `json:"body"`
	Client string      `json:"client"` // host:port
	TLS    bool        `json:"tls,omitzero"`
	// NeedsLogin says that the client could reach no anonymous listener of the forwarding node.
	NeedsLogin bool `json:",omitzero"`
}

// Fields implements wire.Message.
func (r *sqsRequest) Fields(f *wire.Fields) { f.JSON(r) }

type sqsResponse struct{ httpserver.Recording }

// Fields implements wire.Message.
func (r *sqsResponse) Fields(f *wire.Fields) { f.JSON(r) }

// Forward implements sqs.Config.Forward. anonymous is access.AnonymousListeners.AdmitsRequest.
func Forward(
	peers *peer.Peers, table *nodes.Table, anonymous func(*http.Request) bool,
) func(http.ResponseWriter, *http.Request, []byte) bool {
	return func(w http.ResponseWriter, r *http.Request, body []byte) bool {
		if _, forwarded := w.(*httpserver.Recording); forwarded || !table.Withdrawn() {
			return false
		}
		return forward(peers, table, w, r, sqsRequest{
			ID: rand.Uint64(), Method: r.Method, Host: r.Host, URI: r.URL.RequestURI(), Header: r.Header, Body: body,
			Client: r.RemoteAddr, TLS: r.TLS != nil, NeedsLogin: !anonymous(r),
		})
	}
}

// forward reports whether another node has answered the request.
func forward(peers *peer.Peers, table *nodes.Table, w http.ResponseWriter, r *http.Request, request sqsRequest) bool {
	brokers := table.Brokers()
	for _, i := range rand.Perm(len(brokers)) {
		if brokers[i] == peers.Node() || !table.Serves(brokers[i], peer.SQS) {
			continue
		}
		response, err := peer.Call(r.Context(), peers, brokers[i], sqsService, request)
		if errors.Is(err, raft.ErrNoService) {
			continue // after any other error the request may have had its effect
		}
		if err != nil {
			cancel := sqsRequest{ID: request.ID, Cancel: true}
			_, _ = peer.Call(context.WithoutCancel(r.Context()), peers, brokers[i], sqsService, cancel)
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

// ServeForwarded lets a handler answer the requests that withdrawn nodes forward. trusted says whether other
// nodes may ask on behalf of a client.
func ServeForwarded(peers *peer.Peers, table *nodes.Table, trusted bool, handler http.Handler) {
	s := &forwardedServer{node: peers.Node(), nodes: table, trusted: trusted, handler: handler}
	peer.Handle(peers, sqsService, s.serve)
}

type forwardedServer struct {
	node     raft.NodeID
	nodes    *nodes.Table
	trusted  bool
	handler  http.Handler
	underWay sync.Map // the context.CancelFunc of each sqsRequest, by its ID
}

func (s *forwardedServer) serve(ctx context.Context, _ raft.NodeID, q sqsRequest) (sqsResponse, error) {
	response := sqsResponse{httpserver.Recording{Status: http.StatusOK, Headers: http.Header{}}}
	switch {
	case !s.trusted: // ACLs may depend on the client's host
		return response, gateway.ErrUntrusted
	case q.Cancel:
		if cancel, ok := s.underWay.Load(q.ID); ok {
			cancel.(context.CancelFunc)()
		}
		return response, nil
	case s.nodes.Stage(s.node) == nodes.Starting:
		return response, errors.New("the node is starting")
	}
	ctx, cancel := context.WithCancel(access.ForwardedContext(ctx, !q.NeedsLogin))
	defer cancel()
	s.underWay.Store(q.ID, cancel)
	defer s.underWay.Delete(q.ID)
	r, err := http.NewRequestWithContext(ctx, q.Method, q.URI, bytes.NewReader(q.Body))
	if err != nil {
		return response, err
	}
	if r.Host, r.Header, r.RemoteAddr, r.RequestURI = q.Host, q.Header, q.Client, q.URI; q.TLS {
		r.TLS = &tls.ConnectionState{}
	}
	s.handler.ServeHTTP(&response.Recording, r)
	return response, nil
}
