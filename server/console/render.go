package console

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"html/template"
	"io/fs"
	"net/http"
	"path"
	"strconv"
	"strings"
	"sync"
)

//go:embed templates
var templateFiles embed.FS

//go:embed assets
var assetFiles embed.FS

// frame is the data for the template "frame", which makes a whole page.
type frame struct {
	Title   string
	Section string // of the navigation
	User    string // the person who is logged in; empty: the console needs no login
	Zone    string // the time zone of all times
	Offset  string // of that zone in minutes; empty: the browser must not load the page again
	Data    any    // of the page itself

	Banner *banner // nil on the login page
}

// pageTemplates has a function for each page that parses it at its first use. Each page has a copy
// of the shared parts, so all of them together take 9 MB.
type pageTemplates map[string]func() (*template.Template, error)

// parseTemplates returns the templates of each page. All have the frame and the shared parts.
func parseTemplates(readOnly bool) (pageTemplates, error) {
	mode := template.FuncMap{"writable": func() bool { return !readOnly }}
	shared, err := template.New("").Funcs(functions()).Funcs(mode).ParseFS(templateFiles,
		"templates/frame.html", "templates/parts.html", "templates/topic.html", "templates/activity.html",
		"templates/queue_parts.html", "templates/exchange_parts.html", "templates/cluster_parts.html")
	if err != nil {
		return nil, err
	}
	files, err := fs.Glob(templateFiles, "templates/*.html")
	if err != nil {
		return nil, err
	}
	pages := pageTemplates{}
	for _, file := range files {
		pages[strings.TrimSuffix(path.Base(file), ".html")] = sync.OnceValues(func() (*template.Template, error) {
			page, err := shared.Clone()
			if err != nil {
				return nil, err
			}
			return page.ParseFS(templateFiles, file)
		})
	}
	return pages, nil
}

// show answers with a page.
func (v *visit) show(status int, page, section, title string, data any) {
	if v.loggedOut() {
		return
	}
	now := v.now()
	f := &frame{
		Title: v.ownTitle(title), Section: section, Zone: now.Format("MST"), Data: data, Banner: v.bannerFor(v.caller),
	}
	if _, seconds := now.Zone(); v.r.Method == http.MethodGet {
		f.Offset = strconv.Itoa(seconds / 60)
	}
	if !v.isOpen(v.r) {
		f.User = v.caller.Principal.Name
	}
	v.execute(v.w, v.r, status, page, "frame", f, v.withOwnNames)
}

// render writes a whole page.
func (c *Console) render(w http.ResponseWriter, r *http.Request, status int, page string, f *frame) {
	c.execute(w, r, status, page, "frame", f, nil)
}

// answer shows a page, or only a part of it.
func (v *visit) answer(part, page, section, title string, data any) {
	switch {
	case part == "":
		v.show(http.StatusOK, page, section, title, data)
	case !v.loggedOut():
		v.execute(v.w, v.r, http.StatusOK, page, part, data, v.withOwnNames)
	}
}

// execute writes one template of a page. finish edits the result; it may be nil.
func (c *Console) execute(
	w http.ResponseWriter, r *http.Request, status int, page, name string, data any, finish func([]byte) []byte,
) {
	var out bytes.Buffer // an error must not come in the middle of a page
	t, err := c.templates[page]()
	if err == nil {
		err = t.ExecuteTemplate(&out, name, data)
	}
	if err != nil {
		c.config.Logger.Error("cannot write a page of the console", "page", page, "err", err)
		http.Error(w, "This page cannot be shown: the broker's log has the reason.", http.StatusInternalServerError)
		return
	}
	body := out.Bytes()
	if finish != nil {
		body = finish(body)
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(status)
	_, _ = w.Write(withPrefix(r, body)) // the browser may be gone
}

// wantsPart says whether htmx asks only for the element with this id. The template of a part has
// the same name.
func (v *visit) wantsPart(id string) bool {
	return v.r.Header.Get("HX-Request") != "" && v.r.Header.Get("HX-Target") == id
}

// wanted returns the first of these parts that htmx asks for, or an empty string for a whole page.
func (v *visit) wanted(parts ...string) string {
	for _, part := range parts {
		if v.wantsPart(part) {
			return part
		}
	}
	return ""
}

// assetVersion is a hash of all assets. Pages add it to their URLs, so browsers can keep an asset
// until the broker has another one.
func assetVersion() string {
	sum := sha256.New()
	_ = fs.WalkDir(assetFiles, "assets", func(name string, entry fs.DirEntry, err error) error { // embedded files can be read
		if err == nil && !entry.IsDir() {
			content, _ := assetFiles.ReadFile(name)
			sum.Write(content)
		}
		return err
	})
	return hex.EncodeToString(sum.Sum(nil))[:12]
}

func assetHandler() http.Handler {
	files := http.FileServerFS(assetFiles)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/") {
			http.NotFound(w, r) // no lists of files
			return
		}
		if r.URL.Query().Has("v") {
			w.Header().Set("Cache-Control", "public, max-age=31536000, immutable")
		}
		files.ServeHTTP(w, r)
	})
}
