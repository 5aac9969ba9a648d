package console

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"balsa/internal/httpserver"
	"balsa/internal/timers"
	"balsa/protocol/acl"
	"balsa/server/access"
	"balsa/server/console/sessions"
)

const (
	maxLoginBytes = 16 << 10
	// failedLogin is the time before a wrong password is answered, so that guessing takes long.
	failedLogin = time.Second
)

// isOpen says whether a request needs no login.
func (c *Console) isOpen(r *http.Request) bool {
	return c.config.Login == nil || c.config.Open != nil && c.config.Open(r)
}

// identify returns the caller of a request, and a context that ends with its session; ok is false
// if somebody has to log in first. It renews the cookie now and then.
func (c *Console) identify(w http.ResponseWriter, r *http.Request) (caller access.Caller, lasts context.Context, ok bool) {
	caller = callerOf(r)
	if c.isOpen(r) {
		return caller, context.Background(), true
	}
	cookie, err := r.Cookie(cookieName(r))
	if err != nil {
		return caller, nil, false
	}
	session, ok := c.config.Sessions.Find(r.Context(), cookie.Value)
	if ok {
		caller.Principal = session.Principal
	}
	if session.Token != "" {
		setCookie(w, r, session.Token)
	}
	return caller, session.Lasts, ok
}

// setCookie gives the browser the token of its session. An empty token removes the cookie.
func setCookie(w http.ResponseWriter, r *http.Request, token string) {
	cookie := &http.Cookie{
		Name: cookieName(r), Value: token, Path: prefixOf(r) + "/", HttpOnly: true, Secure: isEncrypted(r),
		SameSite: http.SameSiteLaxMode, MaxAge: int(sessions.Lifetime.Seconds()),
	}
	if token == "" {
		cookie.MaxAge = -1
	}
	http.SetCookie(w, cookie)
}

// loggedOut sends the person to the login if the session has ended during the visit. A live page
// waits for many seconds, and must not show the messages that came after the end.
func (v *visit) loggedOut() bool {
	if v.lasts.Err() == nil {
		return false
	}
	askLogin(v.w, v.r)
	return true
}

// sessionBody is the body of a request, which fails when the session ends. Otherwise a client could
// hold back the end of a form, and send it when a later user of its name has rights.
type sessionBody struct {
	io.ReadCloser
	lasts context.Context
}

func (b sessionBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if ended := b.lasts.Err(); ended != nil {
		return 0, ended
	}
	return n, err
}

// cookieName has the port, because browsers send cookies to all ports of a host: without it, the
// consoles of several clusters on one machine would end each other's sessions.
func cookieName(r *http.Request) string {
	if _, port, err := net.SplitHostPort(r.Host); err == nil {
		return "balsa-" + port
	}
	return "balsa"
}

// askLogin sends a person to the login, and from there back to the page.
func askLogin(w http.ResponseWriter, r *http.Request) {
	to := "/login"
	if r.Method == http.MethodGet && r.URL.Path != "/" {
		to += "?" + url.Values{"next": {r.URL.RequestURI()}}.Encode()
	}
	if r.Header.Get("HX-Request") != "" { // a part of a page would show the login inside it
		w.Header().Set("HX-Redirect", prefixOf(r)+"/login")
		w.WriteHeader(http.StatusUnauthorized)
		return
	}
	redirect(w, r, to)
}

// loginForm is what the login page shows.
type loginForm struct {
	Next, User, Problem string
	Closed              bool // the page has no fields
}

// refuseClearText answers with a page without fields if a password would cross the network without
// TLS. So a browser does not send one.
func (c *Console) refuseClearText(w http.ResponseWriter, r *http.Request) bool {
	if httpserver.CheckPasswordPath(r) == nil {
		return false
	}
	form := loginForm{Closed: true, Problem: "This connection is not encrypted, so the console takes no password over it."}
	c.render(w, r, http.StatusForbidden, "login", &frame{Title: "Log in", Data: form})
	return true
}

// isEncrypted says whether the browser uses TLS, to this node or to a proxy before it. The header
// of the proxy needs no trust, because it only restricts the cookie of its sender.
func isEncrypted(r *http.Request) bool {
	return r.TLS != nil || r.Header.Get("X-Forwarded-Proto") == "https"
}

func (c *Console) showLogin(w http.ResponseWriter, r *http.Request) {
	if _, _, ok := c.identify(w, r); ok {
		redirect(w, r, "/")
		return
	}
	if c.refuseClearText(w, r) {
		return
	}
	c.render(w, r, http.StatusOK, "login", &frame{Title: "Log in", Data: loginForm{Next: r.URL.Query().Get("next")}})
}

func (c *Console) login(w http.ResponseWriter, r *http.Request) {
	if c.isOpen(r) {
		redirect(w, r, "/")
		return
	}
	r.Body = http.MaxBytesReader(w, r.Body, maxLoginBytes)
	form := loginForm{Next: r.PostFormValue("next"), User: r.PostFormValue("user")}
	if c.refuseClearText(w, r) {
		c.config.Strangers.LoginFailed(callerOf(r), "form", form.User, "password without TLS")
		return
	}
	token, err := c.config.Sessions.Begin(form.User, func() (acl.Principal, error) {
		return c.config.Login(r.Context(), callerOf(r), form.User, r.PostFormValue("password"))
	})
	if err != nil {
		timers.Sleep(r.Context(), failedLogin)
		form.Problem = "There is no such user, or the password is another one."
		c.render(w, r, http.StatusUnauthorized, "login", &frame{Title: "Log in", Data: form})
		return
	}
	setCookie(w, r, token)
	redirect(w, r, ownPath(form.Next))
}

// ownPath returns a path of the console from a form. Anything else, such as //elsewhere, becomes
// "/".
func ownPath(next string) string {
	u, err := url.Parse(next)
	if err != nil || u.Scheme != "" || u.Host != "" || !strings.HasPrefix(next, "/") || strings.HasPrefix(next, "//") || strings.Contains(next, `\`) {
		return "/"
	}
	return next
}

func (c *Console) logout(w http.ResponseWriter, r *http.Request) {
	if cookie, err := r.Cookie(cookieName(r)); err == nil {
		c.config.Sessions.End(r.Context(), cookie.Value)
	}
	setCookie(w, r, "")
	redirect(w, r, "/login")
}
