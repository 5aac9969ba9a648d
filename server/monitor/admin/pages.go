package admin

import (
	"fmt"
	"net/http"
	"net/http/pprof"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// page is a path of the admin port.
type page struct {
	path    string
	about   string
	needs   kmsg.ACLOperation // on the cluster; 0: the page is open to all
	handler http.Handler
}

// pages returns the handler of all paths.
func pages(c *Config) http.Handler {
	all := []page{
		{"/livez", "whether the process answers", 0, liveness(c.Stuck, c.Withdrawn)},
		{"/readyz", "whether clients are served here; /readyz?verbose has the reasons", 0, readiness(c.Checks)},
		{"/metrics", "for Prometheus", kmsg.ACLOperationDescribe, c.Metrics},
		{"/debug/pprof/", "profiles of the process, for `go tool pprof`", kmsg.ACLOperationAlter, profiles()},
	}
	mux := http.NewServeMux()
	for _, p := range all {
		mux.Handle(p.path, c.Gate.guard(p.needs, p.handler))
	}
	root := c.Root
	if root == nil {
		root = list(all)
	}
	mux.Handle("/", root)
	return mux
}

// profiles answers /debug/pprof/ and the paths below it.
func profiles() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("/debug/pprof/", pprof.Index)
	mux.HandleFunc("/debug/pprof/cmdline", pprof.Cmdline)
	mux.HandleFunc("/debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("/debug/pprof/symbol", pprof.Symbol)
	mux.HandleFunc("/debug/pprof/trace", pprof.Trace)
	return mux
}

// list answers / with the list of the pages.
func list(pages []page) http.Handler {
	var lines strings.Builder
	lines.WriteString("The admin port of a balsa node:\n\n")
	for _, p := range pages {
		fmt.Fprintf(&lines, "%-15s %s\n", p.path, p.about)
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/" {
			text(w, http.StatusNotFound, "there is no such page; / lists them all\n")
			return
		}
		text(w, http.StatusOK, lines.String())
	})
}
