package console_test

import (
	"html"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/server/config"
	"balsa/server/console"
)

// lines collects a log.
type lines struct {
	mu   sync.Mutex // guards text
	text strings.Builder
}

func (l *lines) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

// take returns the log since the last call.
func (l *lines) take() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.text.Reset()
	return l.text.String()
}

const (
	secret = "s3cret-w0rd"
	markup = "<script>x</script>"
)

// startGuarded starts a broker that enforces ACLs. root may do everything, and guest nothing.
func startGuarded(t *testing.T) (root, guest *browser, logged *lines) {
	t.Helper()
	c := config.Default()
	c.Authorize, c.SuperUsers, logged = true, []string{"User:root"}, &lines{}
	root = startWith(t, c, slog.New(slog.NewTextHandler(logged, nil)), func(c *console.Config) { c.Login = anyPassword })
	guest = &browser{T: t, console: root.console}
	root.post("/login", url.Values{"user": {"root"}})
	guest.post("/login", url.Values{"user": {"guest"}})
	return root, guest, logged
}

func formOf(t *testing.T, query string) url.Values {
	t.Helper()
	form, err := url.ParseQuery(query)
	if err != nil {
		t.Fatal(err)
	}
	return form
}

// Every dialog keeps the console's guards: it needs a login, rights and a form of the console
// itself, it limits its input, and its change is in the audit log.
func TestDialogsAreGuarded(t *testing.T) {
	root, guest, logged := startGuarded(t)
	stranger := &browser{T: t, console: root.console}
	const passwords = "password=" + secret + "&again=" + secret
	const rule = "?host=*&name=t&pattern=prefixed&permission=deny&principal=User:ann&type=topic"
	for _, step := range []struct{ path, form, api, page, shows string }{
		{"/new/topic", "name=t&partitions=2&configs=retention.ms+%3D+1d", "CreateTopics", "/topics/t/configs", "86400000"},
		{"/topics/t/config?name=max.message.bytes", "value=2KiB", "IncrementalAlterConfigs", "/topics/t/configs", ">2048"},
		{"/topics/t/grow", "partitions=3", "CreatePartitions", "/topics/t/grow", "has 3 partitions"},
		{"/topics/t/delete", "", "DeleteTopics", "/topics", "no topics yet"},
		{"/new/queue", "name=jobs&partitions=1&letters=on&visibility=1m&ttl=7d", "CreateTopics", "/topics", "jobs.dead"},
		{"/new/schedule", "name=s&queue=jobs&cron=0+3+29+2+*&timezone=Asia/Tokyo", "IncrementalAlterConfigs", "/schedules", "Asia/Tokyo"},
		{"/schedules/pause?queue=jobs&name=s", "", "IncrementalAlterConfigs", "/schedules?queue=jobs", "Resume…"},
		{"/schedules/resume?queue=jobs&name=s", "", "IncrementalAlterConfigs", "/schedules?find=job", "Pause…"},
		{"/schedules/delete?queue=jobs&name=s", "", "IncrementalAlterConfigs", "/schedules", "no schedules yet"},
		{"/queues/jobs/delete", "", "DeleteTopics", "/topics", "no topics yet"},
		{"/new/user", "name=ann&" + passwords, "AlterUserSCRAMCredentials", "/users", "SCRAM-SHA-512"},
		{"/users/password?name=ann", passwords, "AlterUserSCRAMCredentials", "/users", "SCRAM-SHA-256"},
		{"/new/acl", "user=ann&rule=must+not+do+these+operations&operations=read,write&topic=t*", "CreateACLs", "/acls", "read, write"},
		{"/acls/remove" + rule, "", "DeleteACLs", "/acls", "no ACLs yet"},
		{"/new/acl", "user=ann&rule=may+work+on+the+queue+(topic)&topic=jobs", "CreateACLs", "/acls", "jobs"},
		{"/users/delete?name=ann", "x=1", "AlterUserSCRAMCredentials", "/acls", "no ACLs yet"},
	} {
		form := formOf(t, step.form)
		foreign := request(http.MethodPost, step.path, form)
		foreign.Header.Set("Sec-Fetch-Site", "cross-site")
		for who, test := range map[string]struct {
			answer *httptest.ResponseRecorder
			want   int
		}{
			"nobody":       {stranger.send(request(http.MethodPost, step.path, form)), http.StatusSeeOther},
			"a guest":      {guest.send(request(http.MethodPost, step.path, form)), http.StatusForbidden},
			"another site": {root.send(foreign), http.StatusForbidden},
			"a large form": {root.send(request(http.MethodPost, step.path, formOf(t, step.form+"&x="+strings.Repeat("x", 128<<10)))), http.StatusBadRequest},
		} {
			to := test.answer.Header().Get("Location")
			if test.answer.Code != test.want || to != "" && to != "/login" || strings.Contains(test.answer.Body.String(), secret) {
				t.Errorf("%s, %s: %d %s %s", step.path, who, test.answer.Code, to, test.answer.Body)
			}
		}
		root.get(step.path)
		refusals := logged.take()
		root.post(step.path, form)
		audit := logged.take()
		if !regexp.MustCompile(`msg=audit principal=User:root .*client=console api=`+step.api).MatchString(audit) || strings.Contains(refusals+audit, secret) {
			t.Errorf("%s: the log has\n%s%s", step.path, refusals, audit)
		}
		if page := root.get(step.page); !strings.Contains(page, step.shows) {
			t.Errorf("after %s, %s does not show %q: %s", step.path, step.page, step.shows, page)
		}
	}
	for _, path := range []string{"/users", "/acls", "/connections"} {
		if w := guest.send(request(http.MethodGet, path, nil)); w.Code != http.StatusForbidden {
			t.Errorf("a guest at %s: %d", path, w.Code)
		}
	}
}

// A mistake is named beside the form. Texts stay text, and passwords do not come back.
func TestMistakesInDialogs(t *testing.T) {
	root, _, _ := startGuarded(t)
	const passwords = "&password=" + secret + "&again=" + secret
	root.post("/new/topic", formOf(t, "name=t&partitions=1"))
	root.post("/new/topic", formOf(t, "name=kept&configs=retention.ms%3D-1"))
	root.post("/topics/t/produce", formOf(t, "value=x"))
	root.post("/new/user", formOf(t, "name="+markup+passwords))
	root.post("/new/acl", formOf(t, "rule=may+produce+to+the+topic&user="+markup+"&topic="+markup))
	for _, test := range []struct {
		path, form string // without a form it is a GET
		status     int
		shows      string
	}{
		{"/new/topic", "name=t", 409, "exists already"},
		{"/new/topic", "name=" + markup, 400, "The cluster refuses this"},
		{"/new/topic", "name=", 400, "The cluster refuses this"},
		{"/new/topic", "name=u&partitions=0", 400, "no number of partitions"},
		{"/new/topic", "name=u&replicas=65537", 400, "no number of replicas"},
		{"/new/topic", "name=u&replicas=2", 400, "INVALID_REPLICATION_FACTOR"},
		{"/new/topic", "name=u&configs=" + markup, 400, "is no config"},
		{"/new/topic", "name=u&configs=colour%3Dred", 400, "INVALID_CONFIG"},
		{"/new/queue", "name=t", 409, "exists already"},
		{"/new/queue", "name=q&ttl=1M", 400, "is no duration"},
		{"/new/queue", "name=q&ttl=0s", 400, "too short"},
		{"/new/queue", "name=q&visibility=1ms", 400, "The cluster refuses this"},
		{"/queues/t/delete", "", 404, "is not a queue"},
		{"/topics/t/delete", "", 200, "Delete topic t with 1 record?"},
		{"/topics/u/delete", "x=1", 404, "There is no topic u"},
		{"/topics/t/grow", "partitions=1", 400, "already has 1 partition"},
		{"/topics/t/config?name=" + markup, "", 404, "Topics have no config"},
		{"/topics/t/config?name=retention.ms", "value=soon", 400, "is no value of retention.ms"},
		{"/topics/t/config?name=retention.ms", "value=1s", 200, "records are deleted after 1 second"},
		{"/topics/t/config?name=retention.ms", "value=1s&confirmed=retention.ms%3D5000", 200, "records are deleted after 1 second"},
		{"/topics/kept/config?name=retention.ms", "value=", 200, "After this change, records"},
		{"/topics/t/config?name=cleanup.policy", "value=compact", 200, "deleted by the policy compact"},
		{"/topics/t?where=%3D" + markup, "", 400, "no condition on a field"},
		{"/new/user", "name=" + markup + passwords, 409, "exists already"},
		{"/new/user", "name=User:x" + passwords, 400, "write the plain name"},
		{"/new/user", "name=x&again=y&password=" + secret, 400, "passwords differ"},
		{"/users/password?name=nobody", passwords, 404, "There is no user nobody"},
		{"/users/delete?name=root", "x=1", 409, "You are logged in as root"},
		{"/users/delete?name=" + markup, "", 200, "loses its rights"},
		{"/users", "", 200, markup},
		{"/acls", "", 200, markup},
		{"/new/acl", "user=x&rule=may+consume+the+topic+with+the+group&topic=t", 400, "needs a group"},
		{"/new/acl", "user=x&rule=may+do+these+operations&group=g&operations=write", 400, "a group has only"},
		{"/new/acl", "user=x&rule=may+do+these+operations&group=g&operations=read&host=" + markup, 400, "want an IP address"},
		{"/new/acl", "user=x&rule=may+work+on+the+queue+(topic)&topic=t&transaction=x", 400, "only a producer"},
		{"/acls/remove?name=t", "x=1", 404, "not there any more"},
	} {
		r := request(http.MethodGet, test.path, nil)
		if test.form != "" {
			r = request(http.MethodPost, test.path, formOf(t, test.form))
		}
		w := root.send(r)
		page := w.Body.String()
		if w.Code != test.status || !strings.Contains(html.UnescapeString(page), test.shows) || strings.Contains(page, markup) || strings.Contains(page, secret) {
			_, main, _ := strings.Cut(page, "<main>")
			t.Errorf("%s %s: %d, want %d and %q: %s", test.path, test.form, w.Code, test.status, test.shows, main)
		}
	}
	if page := root.get("/topics/t/configs"); strings.Contains(page, `class="own"`) {
		t.Errorf("a config has changed without its confirmation: %s", page)
	}
	for _, method := range []string{http.MethodGet, http.MethodPost} {
		r := request(method, "/new/user", formOf(t, "name=far"+passwords))
		r.RemoteAddr = "192.0.2.7:9" // only a field of this request
		if w := root.send(r); w.Code != http.StatusForbidden || strings.Contains(w.Body.String(), `type="password"`) {
			t.Errorf("%s of a password without TLS: %d", method, w.Code)
		}
	}
}

func TestFirstUserDoesNotCloseTheCluster(t *testing.T) {
	if page := start(t, nil).get("/new/user"); !strings.Contains(page, "without a password") {
		t.Errorf("the page does not say that the cluster stays open: %s", page)
	}
}

// Pages write times in the zone of the browser's cookie, and forms read them in it.
func TestLocalTime(t *testing.T) {
	b := start(t, func(c *console.Config) { c.Now = func() time.Time { return time.Now().UTC() } })
	b.createTopic("t", 1)
	b.produce("t", &kgo.Record{Value: []byte("number 1."), Timestamp: time.Date(2020, 1, 1, 12, 0, 0, 0, time.UTC)})
	for zone, want := range map[string]string{"Asia/Tokyo:540": "21:00", "No/Where:-90": "10:30", "../UTC:60": "12:00", "": "12:00"} {
		b.cookies = []*http.Cookie{{Name: "balsa-zone", Value: zone}}
		if page := b.get("/topics/t?open=0-0&from=2020-01-01+" + want); strings.Count(page, "2020-01-01 "+want+":00.000") != 2 {
			t.Errorf("in the zone %q, the list and the message do not both show %s: %s", zone, want, page)
		}
	}
}
