package sessions

import (
	"context"
	"encoding/base64"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"balsa/log/vfs"
	"balsa/protocol/acl"
	"balsa/server/auth/clusterca"
)

// testCluster has three nodes with the user eve. A node that is down is nil.
type testCluster struct {
	*testing.T
	dir   string
	now   time.Time
	key   []byte
	nodes [3]*Store
}

func newCluster(t *testing.T) *testCluster {
	c := &testCluster{T: t, dir: t.TempDir(), now: time.Unix(1_800_000_000, 0), key: []byte("first")}
	for n := range c.nodes {
		c.start(n)
	}
	return c
}

func (c *testCluster) start(n int) {
	dir := clusterca.Dir{FS: vfs.OS{}, Path: filepath.Join(c.dir, strconv.Itoa(n))}
	c.nodes[n] = New(Config{
		Key: func(string) []byte { return c.key }, Now: func() time.Time { return c.now },
		Logouts: OpenLogouts(dir, c.now, slog.New(slog.DiscardHandler)),
		Others: func(_ context.Context, q LogoutRequest) (ended, sure bool) {
			for other, node := range c.nodes {
				if other != n && node != nil && node.Answer(q) {
					ended = true
				}
			}
			return ended, true
		},
	})
}

func (c *testCluster) login() string {
	token, err := c.nodes[0].Begin("eve", func() (acl.Principal, error) { return acl.User("eve"), nil })
	if err != nil {
		c.Fatal(err)
	}
	return token
}

// expect checks a token at all nodes that run.
func (c *testCluster) expect(when, token string, valid bool) {
	c.Helper()
	for n, node := range c.nodes {
		if node == nil {
			continue
		}
		if s, ok := node.Find(c.Context(), token); ok != valid || ok && s.Principal != acl.User("eve") {
			c.Errorf("%s, at node %d: valid is %v, for %v", when, n, ok, s.Principal)
		}
	}
}

func TestSessionEndsWithThePassword(t *testing.T) {
	c := newCluster(t)
	token := c.login()
	c.start(0)
	c.expect("after a restart", token, true)
	c.key = []byte("second")
	c.expect("with a new password", token, false)
	c.key = nil
	c.expect("without the user", token, false)
	c.expect("signed without a key", c.login(), false)
}

func TestLogout(t *testing.T) {
	c := newCluster(t)
	token, colleague := c.login(), c.login()
	live, _ := c.nodes[1].Find(t.Context(), token)
	c.nodes[2] = nil
	c.nodes[0].End(t.Context(), token)
	if live.Lasts.Err() == nil {
		t.Error("a live page at another node goes on")
	}
	for n := range c.nodes {
		c.start(n)
	}
	c.expect("after all nodes restarted, one of which missed the logout", token, false)
	c.expect("of a colleague", colleague, true)
}

func TestLogoutReachesANodeThatWasCutOff(t *testing.T) {
	c := newCluster(t)
	token, cut := c.login(), c.nodes[2]
	c.expect("at first", token, true)
	c.nodes[2] = nil
	c.nodes[0].End(t.Context(), token)
	c.nodes[2], c.now = cut, c.now.Add(refreshTime)
	c.expect("a minute later", token, false)
}

func TestTimeEndsSessions(t *testing.T) {
	c := newCluster(t)
	busy, idle := c.login(), c.login()
	for hour := 1; hour < 12; hour++ {
		c.now = c.now.Add(time.Hour)
		s, ok := c.nodes[hour%3].Find(t.Context(), busy)
		if busy = s.Token; !ok {
			t.Fatalf("the session has ended after %d hours", hour)
		}
		if hour == 2 {
			c.expect("after two idle hours", idle, false)
		}
	}
	c.now = c.now.Add(time.Hour)
	c.expect("after twelve hours", busy, false)
}

func TestLogoutsOfAUserAreBounded(t *testing.T) {
	var l Logouts
	now := time.Unix(1_800_000_000, 0)
	name := func(user string, n int) Name { return Name{user, strconv.Itoa(n), now.UnixNano() + int64(n)} }
	for n := 1; n <= maxLogouts; n++ {
		l.add(name("eve", n), now)
	}
	if l.has(name("eve", 0)) {
		t.Error("at the limit another session has ended")
	}
	l.add(name("eve", maxLogouts+1), now)
	if n := len(l.stored.Users["eve"].Begun); n != maxLogouts || !l.has(name("eve", 1)) || l.has(name("ada", 1)) || l.has(name("eve", maxLogouts+2)) {
		t.Errorf("beyond the limit %d are stored, or the wrong sessions have ended", n)
	}
	now = now.Add(Lifetime + time.Second)
	if l.add(name("ada", 0), now); len(l.stored.Users) != 1 {
		t.Error("expired logouts stay")
	}
}

func TestFileOfLogouts(t *testing.T) {
	c := newCluster(t)
	file := filepath.Join(c.dir, "0", "logouts.json")
	c.nodes[0].Answer(LogoutRequest{Name: Name{"eve", "A", c.now.UnixNano()}, End: true})
	if text, _ := os.ReadFile(file); string(text) != `{"users":{"eve":{"begun":{"A":1800000000000000000}}}}` {
		t.Errorf("the file has %s", text)
	}
	before := c.login()
	if err := os.WriteFile(file, []byte(`{"users":`), 0o600); err != nil {
		t.Fatal(err)
	}
	c.now = c.now.Add(time.Second)
	c.start(0)
	c.expect("from before the file was damaged", before, false)
	c.expect("from afterwards", c.login(), true)
}

func FuzzToken(f *testing.F) {
	s := New(Config{Now: time.Now, Key: func(string) []byte { return []byte("key") }})
	token, _ := s.Begin("eve", func() (acl.Principal, error) { return acl.User("eve"), nil })
	body, signed, _ := strings.Cut(token, ".")
	text, _ := base64.RawURLEncoding.DecodeString(body)
	f.Add([]byte(strings.ReplaceAll(string(text), "eve", "admin")))
	f.Fuzz(func(t *testing.T, changed []byte) {
		if _, ok := s.Find(t.Context(), base64.RawURLEncoding.EncodeToString(changed)+"."+signed); ok && string(changed) != string(text) {
			t.Errorf("%s passes", changed)
		}
	})
}
