package console_test

import (
	"html"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"balsa/internal/amqp"
	"balsa/internal/rules/routing"
	"balsa/server/acl"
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
		"/topics":                     "for AMQP jobs in vhost shop",
		"/topics/shop--jobs":          "for AMQP jobs in vhost shop",
		"/groups":                     "for AMQP jobs in vhost shop",
		"/groups?name=shop--jobs":     "for AMQP jobs in vhost shop",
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
