package server

import (
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// wantClosed waits until the broker closes an idle connection.
func (d *testFrontEnds) wantClosed(what string, conn net.Conn) {
	d.Helper()
	d.check(conn.SetReadDeadline(time.Now().Add(time.Minute)))
	if _, err := io.ReadAll(conn); err != nil {
		d.Errorf("%s stays open: %v", what, err)
	}
}

func TestLoginsEnd(t *testing.T) {
	d := newFrontEnds(t)
	session := func(password string) func() bool {
		_, cookies := d.web(http.MethodPost, "/login", url.Values{"user": {"ada"}, "password": {password}}, nil)
		return func() bool {
			status, _ := d.web(http.MethodGet, "/topics", nil, func(r *http.Request) { r.AddCookie(cookies[0]) })
			return status == http.StatusOK
		}
	}
	withToken := func(token credential) net.Conn {
		return d.connect(scram.Auth{User: token.id, Pass: token.secret, IsToken: true}.AsSha256Mechanism())
	}
	d.setPassword("ada", "first")
	expired, key := d.createToken("ada", false), d.createToken("ada", true)
	byPassword := d.connect(scram.Auth{User: "ada", Pass: "first"}.AsSha256Mechanism())
	byToken, byExpired := withToken(d.createToken("ada", false)), withToken(expired)
	first := session("first")
	if !first() {
		t.Fatal("the console refuses a new session")
	}

	d.request("ada", &kmsg.ExpireDelegationTokenRequest{HMAC: expired.handle, ExpiryPeriodMillis: -1})
	d.wantClosed("the connection of an ended token", byExpired)

	d.setPassword("ada", "second")
	second := session("second")
	if first() || !second() {
		t.Errorf("after a new password the old session works: %v, a new one: %v", first(), second())
	}
	d.wantClosed("the connection with the old password", byPassword)
	byPassword = d.connect(scram.Auth{User: "ada", Pass: "second"}.AsSha256Mechanism())
	if _, err := exchange(byToken, kmsg.NewPtrMetadataRequest()); err != nil {
		t.Errorf("a new password has ended the connection of a token: %v", err)
	}

	d.deleteUser("ada")
	d.setPassword("ada", "second")
	if answer := d.sqs(key, "ListQueues", "{}"); second() || !strings.HasPrefix(answer, "403") {
		t.Errorf("the next user of the name has the old session: %v; the old key gets %s", second(), answer)
	}
	d.wantClosed("the connection of a deleted user", byPassword)
	d.wantClosed("the connection with the token of a deleted user", byToken)
}

func TestRefusalsLeaveALine(t *testing.T) {
	d := newFrontEnds(t)
	d.setPassword("ada", "secret")
	key := d.createToken("ada", true)
	asAda := func(r *http.Request) { r.SetBasicAuth("ada", "secret") }
	foreign := func(r *http.Request) { r.Header.Set("Sec-Fetch-Site", "cross-site") }
	for want, refused := range map[string]func(){
		`client=admin api=/debug/pprof/ refused="ALTER on the cluster"`: func() { d.web(http.MethodGet, "/debug/pprof/heap", nil, asAda) },
		`client=admin api=/metrics refused="DESCRIBE on the cluster"`:   func() { d.web(http.MethodGet, "/metrics", nil, asAda) },
		`client=admin api=/metrics refused="no login"`:                  func() { d.web(http.MethodGet, "/metrics", nil, nil) },
		`api="POST /queues/{queue}/purge" refused="no login"`:           func() { d.web(http.MethodPost, "/queues/q/purge", nil, nil) },
		`client=console api=form refused="sent by a page`:               func() { d.web(http.MethodPost, "/queues/q/purge", nil, foreign) },
		`reason="wrong secret of access key ` + key.id:                  func() { d.sqs(credential{id: key.id, secret: "guess"}, "ListQueues", "{}") },
		`reason="unknown access key"`:                                   func() { d.sqs(credential{id: "nobody", secret: "guess"}, "ListQueues", "{}") },
		`client=sqs api=GetQueueUrl refused="DESCRIBE on topic q"`:      func() { d.sqs(key, "GetQueueUrl", `{"QueueName":"q"}`) },
	} {
		refused()
		refused()
		if n := strings.Count(d.logged.String(), want); n != 1 {
			t.Errorf("%d lines with %s in\n%s", n, want, d.logged)
		}
	}
	if lines := d.logged.String(); strings.Contains(lines, "guess") || strings.Contains(lines, key.secret) {
		t.Errorf("the log has a secret:\n%s", lines)
	}
}
