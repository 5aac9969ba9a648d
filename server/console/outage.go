package console

import (
	"net/http"

	"balsa/server/access"
)

// banner is the data for the template "banner", which is above every page but the login.
type banner struct {
	Problems  []string
	Remedy    string // for the first problem
	LoggedOut bool
}

func (c *Console) bannerFor(caller access.Caller) *banner {
	if c.config.Outage == nil {
		return &banner{}
	}
	outage := c.config.Outage(caller)
	return &banner{Problems: outage.Problems(), Remedy: outage.Remedy()}
}

// pollOutage answers an open page with the current banner. Nobody has asked for it, so it does not
// keep the session alive. Nor does it lead to the login: the page may have a half-filled form.
func (c *Console) pollOutage(w http.ResponseWriter, r *http.Request) {
	caller, ok := callerOf(r), c.isOpen(r)
	if cookie, err := r.Cookie(cookieName(r)); !ok && err == nil {
		caller.Principal, ok = c.config.Sessions.Peek(r.Context(), cookie.Value)
	}
	b := &banner{LoggedOut: true}
	if ok {
		b = c.bannerFor(caller)
	}
	c.execute(w, r, http.StatusOK, "frame", "banner", b, nil)
}
