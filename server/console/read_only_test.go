package console_test

import (
	"html"
	"log/slog"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"balsa/server/config"
	"balsa/server/console"
)

const readOnlyRefusal = "This console is read-only"

// startBothModes returns a usual and a read-only console of a node that has one of everything.
func startBothModes(t *testing.T) (usual, readOnly *browser) {
	c := config.Default()
	c.Authorize, c.SuperUsers = true, []string{"User:root", "User:ANONYMOUS"}
	var settings console.Config
	usual = startWith(t, c, slog.New(slog.DiscardHandler), func(c *console.Config) {
		c.Login = anyPassword
		settings = *c
	})
	settings.ReadOnly = true
	web, err := console.New(settings)
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range [][2]string{
		{"/login", "user=root"},
		{"/new/topic", "name=t&configs=retention.ms%3D1d"},
		{"/topics/t/produce", "value=x"},
		{"/new/queue", "name=jobs&partitions=1&letters=on"},
		{"/queues/jobs/send", "value=x"},
		{"/queues/jobs.dead/send", "value=x"},
		{"/new/schedule", "name=s&queue=jobs&cron=0+3+29+2+*"},
		{"/new/user", "name=ann&password=" + secret + "&again=" + secret},
		{"/new/acl", "user=ann&rule=may+produce+to+the+topic&topic=t"},
	} {
		usual.post(step[0], formOf(t, step[1]))
	}
	usual.post("/exchanges/bind?name=amq.topic", formOf(t, "destination=jobs&key=a"))
	usual.commit("readers", "t", 0)
	readOnly = &browser{T: t, console: web}
	readOnly.post("/login", formOf(t, "user=root"))
	return usual, readOnly
}

var (
	linkTarget = regexp.MustCompile(`(?:<a\b[^>]* href|<form\b[^>]* action)="([^"]*)"`)
	postTag    = regexp.MustCompile(`<[^>]*(?:method="post"|hx-(?:post|put|patch|delete)=)[^>]*>`)
	postTarget = regexp.MustCompile(`(?:action|hx-post)="([^"]*)"`)
)

// crawl follows all links. It returns the pages that were refused and the targets of the forms that
// change something, each with the page that leads there.
func (b *browser) crawl() (refused, forms map[string]string) {
	refused, forms = map[string]string{}, map[string]string{}
	seen := map[string]bool{}
	var visit func(page *url.URL, from string)
	visit = func(page *url.URL, from string) {
		// Pages that differ only in the values of their query have the same kinds of links.
		query := page.Query()
		kind := page.Path + query.Get("name") + query.Get("state") + strings.Join(slices.Sorted(maps.Keys(query)), ",")
		if seen[kind] || strings.HasPrefix(page.Path, "/topics/__") {
			return
		}
		seen[kind] = true
		resolve := func(match []string) *url.URL {
			if match == nil {
				return page
			}
			target, err := page.Parse(html.UnescapeString(match[1]))
			if err != nil {
				b.Fatal(err)
			}
			return target
		}
		w := b.send(request(http.MethodGet, page.RequestURI(), nil))
		body := w.Body.String()
		if strings.Contains(body, readOnlyRefusal) {
			refused[page.Path] = from
		} else if w.Code >= http.StatusInternalServerError {
			b.Errorf("%s: %d %s", page, w.Code, body)
		}
		for _, tag := range postTag.FindAllString(body, -1) {
			forms[resolve(postTarget.FindStringSubmatch(tag)).Path] = page.String()
		}
		for _, match := range linkTarget.FindAllStringSubmatch(body, -1) {
			visit(resolve(match), page.String())
		}
	}
	visit(&url.URL{Path: "/topics"}, "")
	delete(forms, "/logout")
	return refused, forms
}

func TestReadOnlyOffersNoChange(t *testing.T) {
	_, b := startBothModes(t)
	refused, forms := b.crawl()
	maps.Copy(refused, forms)
	for target, page := range refused {
		t.Errorf("%s leads to %s: put that link or form into {{if writable}}", page, target)
	}
}

func TestReadOnlyRefusesEveryChange(t *testing.T) {
	usual, b := startBothModes(t)
	_, forms := usual.crawl()
	if len(forms) < 25 || forms["/exchanges/publish"] == "" || forms["/exchanges/unbind"] == "" {
		t.Errorf("the crawl has found only the forms %v", forms)
	}
	refuses := func(method, path string) {
		w := b.send(request(method, path, nil))
		if w.Code != http.StatusForbidden || !strings.Contains(w.Body.String(), readOnlyRefusal) {
			t.Errorf("%s %s: %d", method, path, w.Code)
		}
	}
	for _, path := range append(slices.Collect(maps.Keys(forms)), "/cluster/drain", "/groups/delete") {
		refuses(http.MethodGet, path)
		refuses(http.MethodPost, path)
	}
	refuses(http.MethodPost, "/a/later/route")
	refuses(http.MethodDelete, "/topics/t")
	const mark = ">Read-only<"
	if !strings.Contains(b.get("/topics/t"), mark) || strings.Contains(usual.get("/topics/t"), mark) {
		t.Error("the mark does not tell the modes apart")
	}
	b.post("/logout", nil)
	if w := b.send(request(http.MethodGet, "/topics", nil)); w.Code != http.StatusSeeOther {
		t.Errorf("after the logout: %d", w.Code)
	}
}
