//go:build e2e

package acl

import (
	"errors"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// forEverybody are the APIs that need no permission, with the reason.
func forEverybody() map[kmsg.Key]string {
	return map[kmsg.Key]string{
		kmsg.ApiVersions:               "clients ask before they authenticate",
		kmsg.SASLHandshake:             "part of the authentication",
		kmsg.SASLAuthenticate:          "part of the authentication",
		kmsg.GetTelemetrySubscriptions: "about the client itself",
		kmsg.PushTelemetry:             "about the client itself",
		kmsg.RenewDelegationToken:      "the token says who may renew it",
		kmsg.ExpireDelegationToken:     "the token says who may end it",
		kmsg.DescribeDelegationToken:   "the answer has the tokens of the client",
	}
}

// authenticates says whether a client may send a request before it is authenticated.
func authenticates(key kmsg.Key) bool {
	return key == kmsg.ApiVersions || key == kmsg.SASLHandshake || key == kmsg.SASLAuthenticate
}

// refused matches the error codes of refused operations.
var refused = regexp.MustCompile(`=(29|30|31|53|65)\b`)

// TestEveryAPI sends a request of each served API three times: without credentials, as a user
// without rights, and as a user with only the needed rights. The first two requests must be
// refused, and the third must not.
func TestEveryAPI(t *testing.T) {
	plain, sasl := start(t)
	byAPI := map[kmsg.Key]question{}
	var rules []string
	for _, q := range questions() {
		key := kmsg.Key(q.request(&world{}).Key())
		if _, known := byAPI[key]; !known && (q.needs != "" || forEverybody()[key] != "") {
			byAPI[key] = q
			rules = append(rules, q.needs)
		}
	}
	w, err := newWorld(plain, sasl, 0, unique(append(rules, "")))
	if err != nil {
		t.Fatal(err)
	}
	defer w.close()
	versions := kmsg.NewPtrApiVersionsRequest()
	resp, err := w.result(versions)
	if err != nil {
		t.Fatal(err)
	}
	for _, served := range resp.(*kmsg.ApiVersionsResponse).ApiKeys {
		key := kmsg.Key(served.ApiKey)
		t.Run(key.Name(), func(t *testing.T) { walk(t, w, key, byAPI[key]) })
	}
}

func walk(t *testing.T, w *world, key kmsg.Key, q question) {
	open := forEverybody()[key] != ""
	if !open && q.request == nil {
		t.Fatal("no question says what this API needs: add one")
	}
	req := key.Request()
	if q.request != nil {
		req = q.request(w)
	}
	if !authenticates(key) {
		stranger, err := connect(w.sasl)
		if err != nil {
			t.Fatal(err)
		}
		defer stranger.Close()
		if resp, err := stranger.ask(req); !errors.Is(err, errClosed) {
			t.Errorf("without credentials: %+v, %v", resp, err)
		}
	}
	if open {
		return
	}
	var answers [2]string
	for i, set := range []string{"", q.needs} {
		if q.before != nil {
			if err := q.before(w); err != nil {
				t.Fatal(err)
			}
		}
		var err error
		if answers[i], err = w.ask(set, q.request(w)); err != nil {
			t.Fatal(err)
		}
	}
	// Lists leave out the entries that a user may not see.
	if !refused.MatchString(answers[0]) && len(answers[0]) >= len(answers[1]) {
		t.Errorf("a user who may do nothing gets %q", answers[0])
	}
	if answers[0] == answers[1] || refused.MatchString(about(answers[1], q.needs)) {
		t.Errorf("a user who may %s gets %q", q.needs, answers[1])
	}
}

// about returns the parts of an answer that are about the names in a set of rules, or about the
// whole request. Many questions also name something that the rules do not allow.
func about(answer, set string) string {
	names := regexp.MustCompile(`^=`)
	for _, rule := range split(set) {
		if words := strings.Fields(rule); len(words) == 3 {
			names = regexp.MustCompile(names.String() + "|/" + regexp.QuoteMeta(words[2]) + "[/=]")
		}
	}
	return strings.Join(slices.DeleteFunc(strings.Fields(answer), func(s string) bool {
		return !names.MatchString(s) || strings.Contains(s, "Config=") // the configs of a new topic are hidden
	}), " ")
}
