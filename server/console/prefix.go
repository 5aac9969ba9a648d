package console

import (
	"net/http"
	"regexp"
	"strings"
)

// A reverse proxy may serve the console below a path, such as /ops/balsa/. It removes that prefix
// from requests, and names it in a header. All other files write paths as if there were none.

// validPrefix has nothing that needs an escape, and cannot name another host.
var validPrefix = regexp.MustCompile(`^(/[\w~-][\w.~-]*)+$`)

// prefixOf returns the prefix of a request, without a slash at its end; empty if there is none. The
// header needs no trust, because it changes only the links of its sender.
func prefixOf(r *http.Request) string {
	prefix := strings.TrimSuffix(r.Header.Get("X-Forwarded-Prefix"), "/")
	if !validPrefix.MatchString(prefix) {
		return ""
	}
	return prefix
}

// linkStart finds only markup: html/template escapes the quotation marks in all other text.
var linkStart = regexp.MustCompile(` (href|src|action|hx-get|hx-post)="/`)

// withPrefix puts the prefix before the paths in a page.
func withPrefix(r *http.Request, page []byte) []byte {
	prefix := prefixOf(r)
	if prefix == "" {
		return page
	}
	return linkStart.ReplaceAll(page, []byte(` $1="`+prefix+"/"))
}

// redirect sends the browser to a path of the console.
func redirect(w http.ResponseWriter, r *http.Request, path string) {
	http.Redirect(w, r, prefixOf(r)+path, http.StatusSeeOther)
}
