package admin

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
)

// Check is one part of a node's state.
type Check struct {
	Name   string // one word, such as disk
	Status Status
	Reason string // a sentence for people, with the remedy if there is one
}

// Status says how serious a Check is.
type Status int

// The states of a Check.
const (
	OK      Status = iota
	Warning        // somebody should look, but clients are served
	Failed         // clients should use another node
)

func (s Status) String() string { return [...]string{"ok", "warning", "failed"}[s] }

// liveness answers /livez. It fails only if a restart helps: that cures neither a full disk nor a
// missing majority. With ?require=service it also fails while the node is withdrawn. Such a node serves
// nobody, so a restart does no harm.
func liveness(stuck, withdrawn func() string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		problem := ""
		if stuck != nil {
			problem = stuck()
		}
		if problem == "" && withdrawn != nil && slices.Contains(r.URL.Query()["require"], "service") {
			problem = withdrawn()
		}
		if problem != "" {
			text(w, http.StatusServiceUnavailable, problem+"\n")
			return
		}
		text(w, http.StatusOK, "ok\n")
	})
}

// readiness answers /readyz: 200 if clients are served here, and 503 with the reasons if not. With
// ?verbose it lists all checks. With ?require=NAME a warning of that check counts as a failure.
func readiness(checks func() []Check) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		verbose := r.URL.Query().Has("verbose")
		status, lines := http.StatusOK, &strings.Builder{}
		for _, c := range checks() {
			if c.Status == Warning && slices.Contains(r.URL.Query()["require"], c.Name) {
				c.Status = Failed
			}
			if c.Status == Failed {
				status = http.StatusServiceUnavailable
			}
			if verbose || c.Status == Failed {
				fmt.Fprintf(lines, "%-8s %s: %s\n", c.Status, c.Name, c.Reason)
			}
		}
		if lines.Len() == 0 {
			lines.WriteString("ok\n")
		}
		text(w, status, lines.String())
	})
}

// text answers with plain text that nobody keeps.
func text(w http.ResponseWriter, status int, body string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_, _ = w.Write([]byte(body)) // a client that has gone needs no answer
}
