// Package management serves the reading half of RabbitMQ's management API, for autoscalers and
// monitors. docs/amqp.md lists the routes.
//
// It stores nothing, and changes nothing. Each answer comes from the metadata, from the leaders of the
// queues (package queuestate), and from the nodes (census.go). A number that is not known is left out. A
// client that would read a missing length as 0 gets an error instead. A user sees only what the ACLs let
// it describe.
package management

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/jsonform"
	"balsa/protocol/rules/routing"
	"balsa/raft"
	"balsa/server/access"
	"balsa/server/amqp"
	"balsa/server/metadata"
	"balsa/server/node/peer"
	"balsa/server/stats/queuestate"
)

// Config connects an API to its node. All fields are required, unless their comment allows nil.
type Config struct {
	Version  func() string
	Image    func() *metadata.Image
	Resolver *metadata.Resolver
	Peers    *peer.Peers
	Alive    func(raft.NodeID) bool
	// Recent fails unless the controller has confirmed this node's metadata lately.
	Recent func(context.Context) error
	// Node describes this node.
	Node        func() Node
	Connections func() []amqp.Connection
	Traffic     func(context.Context) amqp.Traffic
	States      *queuestate.Service
	// Trusted says that other nodes may ask for this node's clients.
	Trusted bool
	// Identify returns the user of a request, or an error with its HTTP status.
	Identify func(*http.Request) (_ access.Caller, status int, _ error)
	// Rights returns nil, and Audit is nil, unless ACLs are enforced.
	Rights func(access.Caller) *access.Rights
	Audit  *access.Audit
}

const (
	// maxAnswering bounds the requests that are answered at once, because each may list all queues.
	maxAnswering = 8
	// answerTimeout bounds the wait for a turn, and for the controller.
	answerTimeout = 5 * time.Second
)

// API is the http.Handler of the management port. Safe for concurrent use.
type API struct {
	Config

	// Semaphores. Health checks have their own, so that slow lists do not fail a node's probes.
	turns, checkTurns chan struct{}

	queueLists queueLists
}

// New returns an API. Every node has one, even without the port, because it answers the others.
func New(c Config) *API {
	a := &API{Config: c, turns: make(chan struct{}, maxAnswering), checkTurns: make(chan struct{}, maxAnswering)}
	peer.Handle(c.Peers, censusService, a.serveCensus)
	return a
}

// object is a JSON object. It lacks the numbers that are not known.
type object = map[string]any

// refusal is an answer other than 200.
type refusal struct {
	status int
	body   object
}

func refuse(status int, format string, args ...any) *refusal {
	word := strings.ReplaceAll(strings.ToLower(http.StatusText(status)), " ", "_")
	return &refusal{status, object{"error": word, "reason": fmt.Sprintf(format, args...)}}
}

var errNotFound = &refusal{http.StatusNotFound, object{"error": "Object Not Found", "reason": "Not Found"}}

// request is a request of a known user.
type request struct {
	*API

	ctx    context.Context
	path   map[string]string // the variables of its route
	query  url.Values
	caller access.Caller
	rights *access.Rights
	image  *metadata.Image
	state  routing.State
	soles  map[string]*routing.Consumer // see soleConsumer
}

// ServeHTTP implements http.Handler.
func (a *API) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	status := http.StatusOK
	body, refused := a.answer(r)
	if refused != nil {
		status, body = refused.status, refused.body
	}
	switch status {
	case http.StatusUnauthorized:
		w.Header().Set("WWW-Authenticate", `Basic realm="balsa", charset="UTF-8"`)
	case http.StatusMethodNotAllowed:
		w.Header().Set("Allow", "GET, HEAD")
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_ = json.MarshalEncode(jsontext.NewEncoder(w, jsonform.Stable), body, jsonform.Stable) // the client has gone
}

func (a *API) answer(h *http.Request) (any, *refusal) {
	caller, status, err := a.Identify(h)
	if err != nil {
		return nil, refuse(status, "%v", err)
	}
	route, path, refused := findRoute(h.Method, h.URL.EscapedPath())
	if refused != nil {
		return nil, refused
	}
	ctx, cancel := context.WithTimeout(h.Context(), answerTimeout)
	defer cancel()
	turns := a.turns
	if strings.HasPrefix(h.URL.Path, "/api/health/") || strings.HasPrefix(h.URL.Path, "/api/aliveness-test/") {
		turns = a.checkTurns
	}
	select {
	case turns <- struct{}{}:
		defer func() { <-turns }()
	case <-ctx.Done():
		return nil, unavailable("this node is busy with %d other requests", maxAnswering)
	}
	if a.Recent(ctx) != nil {
		return nil, unavailable("this node does not reach a majority of its cluster, or its disk is broken or refused")
	}
	r := &request{
		API: a, ctx: h.Context(), path: path, query: h.URL.Query(), caller: caller, image: a.Image(),
		rights: a.Rights(caller), soles: map[string]*routing.Consumer{},
	}
	r.state = a.Resolver.Routing(r.image)
	return route(r)
}

// unavailable returns the status 503. Its body also suits a health check.
func unavailable(format string, args ...any) *refusal {
	r := refuse(http.StatusServiceUnavailable, format, args...)
	r.body["status"] = "failed"
	return r
}

// sees says whether the user may describe a queue or an exchange.
func (r *request) sees(n routing.Name) bool {
	return r.rights.May(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, n.Topic())
}

// require refuses a user who may not describe a resource.
func (r *request) require(kind kmsg.ACLResourceType, name string) *refusal {
	if kind == kmsg.ACLResourceTypeCluster && r.rights.MayCluster(kmsg.ACLOperationDescribe) ||
		kind != kmsg.ACLResourceTypeCluster && r.rights.May(kmsg.ACLOperationDescribe, kind, name) {
		return nil
	}
	lacking := access.Refusal{Operation: kmsg.ACLOperationDescribe, Type: kind, Name: name}.String()
	r.Audit.Refused(r.caller, "management API", lacking)
	return refuse(http.StatusForbidden, "it needs %s: see `balsa acl add --help`", lacking)
}

// inVHost says whether a virtual host is the one that the route names, if it names one.
func (r *request) inVHost(vhost string) bool {
	wanted, named := r.path["vhost"]
	return !named || vhost == wanted
}

// name returns the queue or the exchange that a variable of the route names.
func (r *request) name(variable string) routing.Name {
	return r.state.Resolve(r.path["vhost"], r.path[variable])
}
