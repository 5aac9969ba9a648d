package admin

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/httpserver"
	"balsa/internal/timers"
	"balsa/protocol/acl"
	"balsa/server/access"
)

// Gate decides who may see a page.
type Gate struct {
	// Open says whether a request needs no login, and no ACLs restrict it. Nil: none is open.
	Open func(*http.Request) bool
	// Anonymous says whether the caller could reach a Kafka listener without a login. Only then do the
	// ACLs decide about a request without a password. Otherwise it is refused, whatever they allow.
	// Nil: no caller could.
	Anonymous func(*http.Request) bool
	// Login returns the user with this name and password. client is where the request comes from.
	Login func(ctx context.Context, client access.Caller, user, password string) (acl.Principal, error)
	// Lasts returns a context that ends when the present password of a user does. A page that takes
	// long, such as a trace, ends with it. May be nil.
	Lasts func(user string) context.Context
	// Authorizer returns the current acl.Authorizer, which knows each user's permissions. If this
	// function is nil or returns nil, every user may do everything.
	Authorizer func() *acl.Authorizer
	// Audit gets a line for each refusal of a user, and Strangers for each refusal of a client that
	// has not logged in. They are two, so that strangers cannot use up the lines. Both may be nil.
	Audit, Strangers *access.Audit
}

// refusalDelay is the time before a wrong password is answered, so that nobody can try many.
const refusalDelay = 100 * time.Millisecond

var (
	errNoLogin  = errors.New("log in with a user of this cluster")
	errPassword = errors.New("wrong user or password")
	errNotLocal = errors.New("this page is served to localhost only, because this node has no users: see docs/security.md")
)

// guard passes only requests of users who may run an operation on the cluster.
func (g *Gate) guard(needs kmsg.ACLOperation, page http.Handler) http.Handler {
	if needs == kmsg.ACLOperationUnknown {
		return page
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		name, _, given := r.BasicAuth()
		if given && g.Lasts != nil { // before the check, so that no change of the password is missed
			defer context.AfterFunc(g.Lasts(name), cancel)()
		}
		status, err := g.admit(r, needs)
		if err == nil {
			page.ServeHTTP(w, r.WithContext(ctx))
			return
		}
		if status == http.StatusUnauthorized {
			// A browser that is asked for the password would send it.
			if unsafe := httpserver.CheckPasswordPath(r); unsafe != nil {
				err = fmt.Errorf("%w; %w", err, unsafe)
			} else {
				w.Header().Set("WWW-Authenticate", `Basic realm="balsa", charset="UTF-8"`)
			}
		}
		text(w, status, err.Error()+"\n")
	})
}

func stranger(r *http.Request) access.Caller {
	return access.Caller{Principal: acl.Anonymous, Host: "/" + httpserver.ClientHost(r), ClientID: "admin"}
}

// Identify returns the user of a request, or an error and its status. It needs a password unless the
// request is open.
func (g *Gate) Identify(r *http.Request) (caller access.Caller, status int, err error) {
	caller = stranger(r)
	name, password, given := r.BasicAuth()
	if g.isOpen(r) {
		return caller, 0, nil
	}
	if err := httpserver.CheckPasswordPath(r); err != nil {
		g.Strangers.LoginFailed(caller, "basic", name, "password without TLS")
		return caller, http.StatusForbidden, err
	}
	if !given {
		return caller, http.StatusUnauthorized, errNoLogin
	}
	if caller.Principal, err = g.Login(r.Context(), caller, name, password); err != nil {
		timers.Sleep(r.Context(), refusalDelay)
		return caller, http.StatusUnauthorized, errPassword
	}
	return caller, 0, nil
}

// admit returns an error, and its status, if the user of a request may not run an operation.
func (g *Gate) admit(r *http.Request, needs kmsg.ACLOperation) (status int, err error) {
	name, _, given := r.BasicAuth()
	if g.isOpen(r) || !given {
		return g.admitStranger(r, stranger(r), needs)
	}
	caller, status, err := g.Identify(r)
	if err != nil {
		return status, err
	}
	if !access.NewRights(caller, g.authorizer()).MayCluster(needs) {
		g.Audit.Refused(caller, r.Pattern, access.Refusal{Operation: needs, Type: kmsg.ACLResourceTypeCluster}.String())
		return http.StatusForbidden, fmt.Errorf("%s may not see this page: it needs %s on the cluster, see `balsa acl add --help`", name, needs)
	}
	return 0, nil
}

// admitStranger is admit for a request without a login.
//
// On a node without logins everybody may see everything, as everybody may read all topics. Only
// operations that change the cluster then need a connection from this machine. Pages of other sites
// can reach that port through the browser, under a name of their own; so the name must be local, too.
// The same holds if the ACLs allow the operation to clients without a login.
func (g *Gate) admitStranger(r *http.Request, caller access.Caller, needs kmsg.ACLOperation) (status int, err error) {
	by := g.authorizer()
	anonymous := g.Anonymous != nil && g.Anonymous(r)
	allowed := g.isOpen(r) || anonymous && by != nil && access.NewRights(caller, by).MayCluster(needs)
	switch {
	case allowed && (needs == kmsg.ACLOperationDescribe || isLocal(r)):
		return 0, nil
	case g.isOpen(r):
		g.Strangers.Refused(caller, r.Pattern, "not from this machine")
		return http.StatusForbidden, errNotLocal
	}
	g.Strangers.Refused(caller, r.Pattern, "no login")
	return http.StatusUnauthorized, errNoLogin
}

func (g *Gate) isOpen(r *http.Request) bool { return g.Open != nil && g.Open(r) }

func (g *Gate) authorizer() *acl.Authorizer {
	if g.Authorizer == nil {
		return nil
	}
	return g.Authorizer()
}

// isLocal says whether a request comes from this machine, and not from a page of another site.
func isLocal(r *http.Request) bool {
	host, _, err := net.SplitHostPort(r.Host)
	if err != nil {
		host = r.Host
	}
	ip := net.ParseIP(host)
	return httpserver.FromHere(r) && (host == "localhost" || ip != nil && ip.IsLoopback())
}
