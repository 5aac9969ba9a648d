package console

import (
	"net/http"
	"strings"
)

// refuseChanges enforces Config.ReadOnly for all routes of mux. Templates hide the links and forms
// that it would refuse with {{if writable}}.
func (c *Console) refuseChanges(mux *http.ServeMux) http.Handler {
	if !c.config.ReadOnly {
		return mux
	}
	refuse := c.page(func(v *visit) error {
		if !onlyReads(v.r) {
			c.config.Strangers.Refused(v.caller, "form", "the console is read-only")
		}
		return &plainError{
			http.StatusForbidden, "This console is read-only",
			"The node runs with the setting console-read-only. Make the change with the balsa command.",
		}
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isChange(mux, r) {
			refuse.ServeHTTP(w, r)
		} else {
			mux.ServeHTTP(w, r)
		}
	})
}

func onlyReads(r *http.Request) bool {
	return r.Method == http.MethodGet || r.Method == http.MethodHead
}

// isChange says whether a request makes a change, or asks for the form of one. A page is a form
// if its path also takes a POST, so no list of routes can go out of date.
func isChange(mux *http.ServeMux, r *http.Request) bool {
	_, pattern := mux.Handler(&http.Request{Method: http.MethodPost, Host: r.Host, URL: r.URL})
	if pattern == "POST /login" || pattern == "POST /logout" {
		return false
	}
	return !onlyReads(r) || strings.HasPrefix(pattern, "POST ")
}
