// Package console is the web console of a cluster: an http.Handler with pages about topics, groups,
// queues, messages and users. Everything that it needs is in the binary. The pages parse forms and
// show results; the packages protocol/client/operator and protocol/queue do the work.
//
// The console has no rights of its own. It sends Kafka requests on behalf of the person who looks,
// so the cluster's ACLs and quotas hold. Pages are complete without JavaScript; with it, searches
// go on by themselves and numbers stay current. Each page has its state in its URL.
//
// Messages, names and headers come from strangers. They are only ever text in a page: html/template
// escapes them, and the Content-Security-Policy allows no script but the console's own.
package console

import (
	"context"
	"log/slog"
	"net/http"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/httpserver"
	"balsa/protocol/acl"
	"balsa/protocol/client/operator"
	"balsa/protocol/client/schemas"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/queue"
	"balsa/protocol/rules/routing"
	"balsa/server/access"
	"balsa/server/console/sessions"
)

// Cluster is the cluster as one caller may use it.
type Cluster struct {
	kmsg.Requestor // has the right brokers answer a request

	Broker func(id int32) kmsg.Requestor
	Queues *queue.Queues
}

// Config holds what a Console uses.
type Config struct {
	// Cluster returns the cluster for a caller. It is called for each request.
	Cluster func(access.Caller) Cluster
	// Login returns the principal of a user with this password. If it is nil, nobody needs to log
	// in.
	Login func(ctx context.Context, client access.Caller, user, password string) (acl.Principal, error)
	// Open says whether a request needs no login, although there is a Login. May be nil.
	Open func(*http.Request) bool
	// Lasts returns a context that ends when the present password of a user does. The sessions of
	// the user end with it. Nil: they end by time and logout only.
	Lasts func(user string) context.Context
	// Sessions are those of the whole cluster, and take the place of Lasts. Nil: a session is valid
	// in this Console alone.
	Sessions *sessions.Store
	// Strangers gets a line for each request that the console refuses by itself. The brokers note
	// the refusals by ACLs. May be nil.
	Strangers *access.Audit
	// Schemas decodes and encodes the messages that have a schema. Nil: the cluster's own registry does.
	Schemas *schemas.Registry
	// OwnRegistry says whether the cluster has a schema registry. Nil: it has none.
	OwnRegistry func() bool
	// ACLs says that the cluster enforces ACLs. People then get only the schemas of their topics.
	ACLs bool
	// OwnHost says whether a name is one of this broker's. It matters only for requests that
	// need no login, see guard.
	OwnHost func(name string) bool
	// Connections returns those of Kafka clients to this node, whose id is Node.
	Connections func() []Connection
	Node        int32
	// OtherConnections returns the connections to the other nodes, and the nodes that do not tell
	// them. Nil: the console shows only those of this node.
	OtherConnections func(context.Context) (byNode map[int32][]Connection, silent []int32)
	// Isolation knows whether this node is in contact with its cluster. Nil: it always is.
	Isolation kafkaerr.Isolation
	// Outage returns the problems that this node knows of and the caller may see. It is called for
	// each page, and must not wait. Nil: pages have no banner.
	Outage func(access.Caller) operator.Outage
	// Publish publishes a message as a client of AMQP does, with the caller's rights. It returns the
	// answer of each queue. Nil: the console cannot publish to exchanges.
	Publish func(ctx context.Context, by access.Caller, vhost string, m routing.Message) ([]routing.Copy, error)
	// ReadOnly makes the console refuse every change, whatever the rights of the user are.
	ReadOnly bool
	Logger   *slog.Logger
	Now      func() time.Time
}

// Console answers browsers. Safe for concurrent use.
type Console struct {
	config    Config
	templates pageTemplates // by the name of the page
	handler   http.Handler
	reading   *slots // for the requests that read messages
	waiting   *slots // for requests that wait for new messages
	measuring *slots // for the overview
}

const (
	// maxReading limits the requests that read messages at once: each can have a large batch in
	// memory.
	maxReading = 8
	maxWaiting = 200              // live pages
	pageTime   = 30 * time.Second // for a page, or a step of a long operation
	clientID   = "console"
)

// New returns a Console.
func New(c Config) (*Console, error) {
	templates, err := parseTemplates(c.ReadOnly)
	if err != nil {
		return nil, err
	}
	if c.Sessions == nil {
		c.Sessions = sessions.New(sessions.Config{Lasts: c.Lasts, Now: c.Now})
	}
	console := &Console{
		config: c, templates: templates,
		reading: newSlots(maxReading), waiting: newSlots(maxWaiting), measuring: newSlots(maxOverviews),
	}
	console.handler = console.guard(console.routes())
	return console, nil
}

// ServeHTTP answers one request.
func (c *Console) ServeHTTP(w http.ResponseWriter, r *http.Request) { c.handler.ServeHTTP(w, r) }

// routes maps paths to pages. Topics are in the path, because their names need no escapes. Groups
// can have any name, also "..", so they are in the query.
func (c *Console) routes() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /assets/", assetHandler())
	mux.HandleFunc("GET /favicon.ico", func(w http.ResponseWriter, r *http.Request) { // pages without markup cannot name the icon
		http.ServeFileFS(w, r, assetFiles, "assets/icon.svg")
	})
	mux.HandleFunc("GET /outage", c.pollOutage)
	mux.HandleFunc("GET /login", c.showLogin)
	mux.HandleFunc("POST /login", c.login)
	mux.HandleFunc("POST /logout", c.logout)
	for pattern, page := range map[string]func(*visit) error{
		"GET /{$}":                       (*visit).overview,
		"GET /topics":                    (*visit).topics,
		"GET /topics/{topic}":            (*visit).messages,
		"GET /topics/{topic}/raw":        (*visit).raw,
		"GET /topics/{topic}/produce":    (*visit).composer,
		"POST /topics/{topic}/produce":   (*visit).produce,
		"GET /":                          (*visit).unknownPage,
		"GET /topics/{topic}/partitions": (*visit).partitions,
		"GET /topics/{topic}/groups":     (*visit).readers,
		"GET /topics/{topic}/traffic":    (*visit).traffic,
		"GET /topics/{topic}/configs":    (*visit).configs,
		"GET /schemas":                   (*visit).subjects,
		"GET /schemas/describe":          (*visit).describeSubject,
		"GET /users":                     (*visit).users,
		"GET /acls":                      (*visit).acls,
		"GET /connections":               (*visit).connections,
		"GET /cluster":                   (*visit).health,
		"GET /cluster/partitions":        (*visit).nodePage,
		"GET /cluster/drain":             (*visit).askDrain,
		"POST /cluster/drain":            (*visit).drain,
		"POST /cluster/reopen":           (*visit).reopen,
		"GET /groups":                    (*visit).groups,
		"GET /groups/reset":              (*visit).preview,
		"POST /groups/reset":             (*visit).reset,
		"GET /queues":                    (*visit).queues,
		"GET /exchanges":                 (*visit).exchanges,
		"GET /exchanges/describe":        (*visit).describeExchange,
		"GET /queues/{queue}/bindings":   (*visit).queueBindings,
		"GET /schedules/describe":        (*visit).describeSchedule,
		"GET /schedules":                 (*visit).schedules,
		"GET /queues/{queue}":            (*visit).waitingMessages,
		"GET /queues/{queue}/dead":       (*visit).deadLetters,
		"GET /queues/{queue}/activity":   (*visit).refreshActivity,
		"GET /queues/{queue}/send":       (*visit).composeForQueue,
		"POST /queues/{queue}/send":      (*visit).sendToQueue,
		"GET /queues/{queue}/purge":      (*visit).askPurge,
		"POST /queues/{queue}/purge":     (*visit).purge,
		"GET /queues/{queue}/move":       (*visit).askMove,
		"POST /queues/{queue}/move":      (*visit).move,
		"POST /queues/{queue}/again":     (*visit).sendAgain,
		"POST /queues/{queue}/discard":   (*visit).discard,
		"POST /queues/{queue}/cancel":    (*visit).cancelMessage,
		"GET /queues/{queue}/settings":   (*visit).queueSettings,
		"GET /queues/{queue}/limits":     (*visit).queueLimits,
		"GET /queues/{queue}/edit":       (*visit).editLetter,
		"POST /queues/{queue}/edit":      (*visit).sendEdited,
	} {
		mux.Handle(pattern, c.page(page))
	}
	c.routeDialogs(mux)
	return c.refuseChanges(mux)
}

// routeDialogs maps paths to pages that ask with GET and act with POST. See dialog.
func (c *Console) routeDialogs(mux *http.ServeMux) {
	for path, ask := range map[string]func(*visit) error{
		"/new/topic":             (*visit).createTopic,
		"/topics/{topic}/config": (*visit).changeConfig,
		"/topics/{topic}/grow":   (*visit).growTopic,
		"/topics/{topic}/delete": (*visit).deleteTopic,
		"/new/queue":             (*visit).createQueue,
		"/queues/{queue}/delete": (*visit).deleteQueue,
		"/queues/{queue}/change": (*visit).changeSettings,
		"/queues/{queue}/limit":  (*visit).changeLimit,
		"/queues/{queue}/pause":  (*visit).pauseQueue,
		"/queues/{queue}/resume": (*visit).resumeQueue,
		"/exchanges/publish":     (*visit).publish,
		"/exchanges/bind":        (*visit).bind,
		"/exchanges/unbind":      (*visit).unbind,
		"/new/schedule":          (*visit).createSchedule,
		"/schedules/edit":        (*visit).editSchedule,
		"/schedules/pause":       (*visit).pauseSchedule,
		"/schedules/resume":      (*visit).resumeSchedule,
		"/schedules/run":         (*visit).runSchedule,
		"/schedules/delete":      (*visit).deleteSchedule,
		"/groups/delete":         (*visit).deleteGroup,
		"/new/user":              (*visit).createUser,
		"/users/password":        (*visit).changePassword,
		"/users/delete":          (*visit).deleteUser,
		"/new/acl":               (*visit).addACLs,
		"/acls/remove":           (*visit).removeACLs,
	} {
		mux.Handle("GET "+path, c.page(ask))
		mux.Handle("POST "+path, c.page(ask))
	}
}

// visit is one request of a person for a page.
type visit struct {
	*Console

	w       http.ResponseWriter
	r       *http.Request
	caller  access.Caller
	lasts   context.Context // ends with the session
	cluster Cluster
	ops     *operator.Cluster // the same cluster
	schemas *schemas.Session  // see registry
}

// page returns the handler of a page. It sends people who have to log in to the login first.
func (c *Console) page(answer func(*visit) error) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		caller, lasts, ok := c.identify(w, r)
		if !ok {
			if r.Method == http.MethodPost {
				c.config.Strangers.Refused(caller, r.Pattern, "no login")
			}
			askLogin(w, r)
			return
		}
		r.Body = http.MaxBytesReader(w, sessionBody{r.Body, lasts}, maxFormBytes)
		ctx, cancel := context.WithTimeout(r.Context(), pageTime)
		defer cancel()
		defer context.AfterFunc(lasts, cancel)()
		v := &visit{Console: c, w: w, r: r.WithContext(ctx), caller: caller, lasts: lasts, cluster: c.config.Cluster(caller)}
		v.ops = &operator.Cluster{Client: v.cluster.Requestor, Broker: v.cluster.Broker, Timeout: pageTime}
		v.ops.Reason = whySilent
		if v.mustNotAnswer() {
			v.fail(kafkaerr.ErrIsolated)
		} else if err := answer(v); err != nil {
			v.fail(err)
		}
	})
}

// mustNotAnswer says whether the page would show an isolated node's old knowledge as the cluster's.
// The pages about the nodes work, because they say what this node hears.
func (v *visit) mustNotAnswer() bool {
	switch v.r.Pattern {
	case "GET /cluster", "GET /connections", "GET /{$}":
		return false
	}
	return kafkaerr.StaysIsolated(v.r.Context(), v.config.Isolation)
}

// callerOf returns the caller of a request that nobody has logged in for.
func callerOf(r *http.Request) access.Caller {
	return access.Caller{Principal: acl.Anonymous, Host: "/" + httpserver.ClientHost(r), ClientID: clientID}
}

// whySilent implements operator.Cluster.Reason. The gateway's errors would mean nothing to people.
func whySilent(error) string { return "it does not answer" }

func (v *visit) unknownPage() error {
	return &plainError{Status: http.StatusNotFound, Title: "There is no such page"}
}
