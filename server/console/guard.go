package console

import (
	"net"
	"net/http"
	"net/netip"
	"strings"
)

// policy allows only the console's own files. Scripts may still set styles, as uPlot does.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; font-src 'self'; " +
	"connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'"

// guard protects the console from pages of other sites that know its address.
//
//   - Such a page cannot send a form to the console (http.CrossOriginProtection).
//   - It cannot show the console in a frame.
//   - It cannot read the console by DNS rebinding. In this attack, a site gives its own name the
//     address of the console. The browser then lets it read every page that needs no login. So a
//     console without a login answers only if the Host header is an address, or a name that no
//     stranger can have.
func (c *Console) guard(next http.Handler) http.Handler {
	protection := http.NewCrossOriginProtection()
	protection.SetDenyHandler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		caller, _, _ := c.identify(w, r)
		c.config.Strangers.Refused(caller, "form", "sent by a page of another site")
		http.Error(w, "This form was sent from a page of another site. Open the console itself and try again.", http.StatusForbidden)
	}))
	protected := protection.Handler(next)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for name, value := range map[string]string{
			"Content-Security-Policy": policy, "X-Content-Type-Options": "nosniff", "X-Frame-Options": "DENY",
			"Referrer-Policy": "same-origin", "Cross-Origin-Opener-Policy": "same-origin",
			"Cross-Origin-Resource-Policy": "same-origin", "Cache-Control": "no-store",
		} {
			w.Header().Set(name, value)
		}
		if c.isOpen(r) && !c.isOwnHost(r.Host) {
			c.config.Strangers.Refused(callerOf(r), "page", "asked for under a foreign host name")
			http.Error(w, "This console needs no login, so it answers only to addresses and to names of this machine, not to "+
				strings.ToValidUTF8(r.Host, "?")+". Open it by the broker's IP address, "+
				"or add the name to the setting extra-names.", http.StatusMisdirectedRequest)
			return
		}
		protected.ServeHTTP(w, r)
	})
}

// isOwnHost says whether no stranger can have the name in a Host header. That is true of an
// address, of localhost, of the broker's own names, and of a name without a dot, because nobody can
// register one.
func (c *Console) isOwnHost(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	host = strings.TrimSuffix(strings.ToLower(host), ".")
	if _, err := netip.ParseAddr(strings.Trim(host, "[]")); err == nil {
		return true
	}
	return host != "" && !strings.Contains(host, ".") || strings.HasSuffix(host, ".localhost") ||
		c.config.OwnHost != nil && c.config.OwnHost(host)
}
