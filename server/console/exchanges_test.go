package console_test

import (
	"html"
	"log/slog"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"balsa/protocol/acl"
	"balsa/protocol/amqp"
	"balsa/protocol/rules/routing"
	"balsa/server/config"
	"balsa/server/console"
)

func TestExchanges(t *testing.T) {
	c := config.Default()
	c.Authorize, c.SuperUsers = true, []string{"User:root", acl.Anonymous.String()} // the latter for root.cluster
	root := startWith(t, c, slog.New(slog.DiscardHandler), func(c *console.Config) { c.Login = anyPassword })
	guest := &browser{T: t, console: root.console}
	root.post("/login", url.Values{"user": {"root"}})
	guest.post("/login", url.Values{"user": {"guest"}})
	odd, jobs := routing.Name{VHost: "shop", Name: markup + "\xff"}, routing.Name{VHost: "shop", Name: "jobs"}
	for _, entry := range []routing.Entry{
		&routing.Exchange{Name: odd, Type: routing.Topic},
		&routing.Queue{Name: jobs, Arguments: amqp.Table{}.With(routing.ArgDeadLetterExchange, "failed")},
		&routing.Binding{Source: odd, Destination: "jobs", Key: "*.paid"},
	} {
		results, err := routing.Do(t.Context(), root.cluster.Request, routing.Operation{Entry: entry})
		if err != nil || results[0] != nil {
			t.Fatal(results, err)
		}
	}
	if err := root.cluster.Queues.Subscribe(t.Context(), jobs.Topic(), jobs.Topic()); err != nil {
		t.Fatal(err)
	}
	exchange := "/exchanges/describe?name=" + url.QueryEscape(odd.Name) + "&vhost=shop"
	for path, want := range map[string]string{
		"/exchanges":                  exchange,
		exchange:                      `href="/queues/shop--jobs"`,
		"/queues?find=vhost+shop":     ">jobs in vhost shop</a>",
		"/queues/shop--jobs/pause":    ">jobs in vhost shop</a>",
		"/topics":                     ">jobs in vhost shop</bdi>",
		"/topics/shop--jobs":          ">jobs in vhost shop</bdi>",
		"/groups":                     ">jobs in vhost shop</bdi>",
		"/groups?name=shop--jobs":     ">jobs in vhost shop</bdi>",
		"/queues/shop--jobs/bindings": "*.paid",
		"/queues/shop--jobs/settings": "exchange failed",
		"/queues/shop--jobs/dead":     "Dead letters go to exchange failed",
	} {
		page := root.get(path)
		if !strings.Contains(html.UnescapeString(page), want) || strings.Contains(page, markup) {
			t.Errorf("%s lacks %q, or has markup:\n%s", path, want, page)
		}
		page = guest.send(request(http.MethodGet, path, nil)).Body.String()
		if strings.Contains(html.UnescapeString(page), want) {
			t.Errorf("%s shows %q to a user without rights", path, want)
		}
	}
}

func (b *browser) declare(entries ...routing.Entry) {
	b.Helper()
	for _, entry := range entries {
		results, err := routing.Do(b.Context(), b.cluster.Request, routing.Operation{Entry: entry})
		if err != nil || results[0] != nil {
			b.Fatal(results, err)
		}
	}
}

// refuses posts a form, and expects a page with a status and a text.
func (b *browser) refuses(target, form string, status int, text string) {
	b.Helper()
	w := b.send(request(http.MethodPost, target, formOf(b.T, form)))
	if w.Code != status || !strings.Contains(html.UnescapeString(w.Body.String()), text) {
		b.Errorf("POST %s %.80s: %d, want %d and %q in %s", target, form, w.Code, status, text, w.Body)
	}
}

var unbindLink = regexp.MustCompile(`href="(/exchanges/unbind[^"]*)"`)

func (b *browser) unbindLinks(page string) (links []string) {
	b.Helper()
	for _, match := range unbindLink.FindAllStringSubmatch(b.get(page), -1) {
		links = append(links, html.UnescapeString(match[1]))
	}
	return links
}

func TestBindAndUnbind(t *testing.T) {
	b := start(t, nil)
	odd := routing.Name{VHost: "a--b", Name: markup + "\xff"}
	b.declare(
		&routing.Exchange{Name: odd, Type: routing.Headers, AutoDelete: true},
		&routing.Queue{Name: odd.Sibling("to:do")},
		// A client may choose another width for a number than the form does.
		&routing.Binding{Source: odd, Destination: "to:do", Arguments: amqp.Table{}.With("n", int32(5))},
	)
	query := "?" + url.Values{"vhost": {odd.VHost}, "name": {odd.Name}}.Encode()
	page, bind := "/exchanges/describe"+query, "/exchanges/bind"+query
	b.post(bind, formOf(t, "destination=to:do&arguments=n%3D5"))
	b.post(bind, url.Values{"kind": {"exchange"}, "destination": {"amq.topic"}, "key": {markup}})
	b.refuses(bind, "destination=nobody", http.StatusNotFound, "queue 'nobody' in vhost 'a--b'")
	b.refuses(bind, "destination=to:do&arguments=x-match%3Dsome", http.StatusBadRequest, "x-match")
	b.refuses(bind, "destination=to:do&arguments=n", http.StatusBadRequest, "want NAME=VALUE")
	b.refuses(bind, "destination=to:do&key="+strings.Repeat("k", 256), http.StatusBadRequest, "AMQP allows 255")
	b.refuses("/exchanges/bind?name=", "destination=to:do", http.StatusForbidden, "default exchange")
	links := b.unbindLinks(page)
	if len(links) != 2 {
		t.Fatalf("the exchange has the bindings %q, want two", links)
	}
	b.expectTexts(links[0], "to exchange amq.topic?", "!"+markup, "!auto-delete")
	if next := b.post(links[0], nil); !strings.HasPrefix(next, "/exchanges/describe") {
		t.Errorf("the removal leads to %s", next)
	}
	b.refuses(links[0], "", http.StatusNotFound, "no such binding")
	b.expectTexts(links[1], "deleted with its last binding")
	b.expectTexts(b.post(links[1], nil), "There are no exchanges yet")
}

func TestBindingsNeedRights(t *testing.T) {
	root, guest, _ := startGuarded(t)
	allow := func(what string) { root.post("/new/acl", formOf(t, "user=guest&rule=may+do+these+operations&"+what)) }
	const bind, page = "/exchanges/bind?name=amq.topic", "/exchanges/describe?name=amq.topic"
	root.post("/new/queue", formOf(t, "name=jobs"))
	root.post(bind, formOf(t, "destination=jobs&key=a"))
	allow("operations=describe&topic=*")
	guest.refuses(bind, "destination=jobs&key=b", http.StatusForbidden, "it needs READ on topic amq.topic")
	guest.refuses(guest.unbindLinks(page)[0], "", http.StatusForbidden, "You may not")
	allow("operations=read&topic=amq.topic")
	allow("operations=write&topic=jobs")
	guest.post(bind, formOf(t, "destination=jobs&key=b"))
	if links := root.unbindLinks(page); len(links) != 2 {
		t.Errorf("the exchange has the bindings %q, want two", links)
	}
}
