package console_test

import (
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"balsa/protocol/queue"
)

var hiddenField = regexp.MustCompile(`<input type="hidden" name="(\w+)" value="([^"]*)">`)

// hiddenForm returns the form that a browser sends for a page without visible fields.
func hiddenForm(page string) url.Values {
	form := url.Values{}
	for _, match := range hiddenField.FindAllStringSubmatch(page, -1) {
		form.Set(match[1], match[2])
	}
	return form
}

// A click deletes only the thing that the question has named.
func TestOutdatedQuestionIsAskedAgain(t *testing.T) {
	root, _, _ := startGuarded(t)
	const deny = "/new/acl user=ann&rule=must+not+do+these+operations&topic=t&operations="
	for _, test := range []struct {
		before, path string
		meanwhile    []string
	}{
		{"/new/topic name=t", "/topics/t/delete", []string{"/topics/t/delete ", "/new/topic name=t"}},
		{"/new/topic name=t", "/topics/t/delete", []string{"/topics/t/produce value=x"}},
		{"/new/queue name=q", "/queues/q/delete", []string{"/queues/q/delete ", "/new/queue name=q"}},
		{"/new/queue name=q", "/queues/q/delete", []string{"/queues/q/send value=x"}},
		{deny + "read", "/acls/remove?host=*&name=t&pattern=literal&permission=deny&principal=User:ann&type=topic", []string{deny + "write"}},
	} {
		do := func(step string) {
			path, form, _ := strings.Cut(step, " ")
			root.post(path, formOf(t, form))
		}
		do(test.before)
		form := hiddenForm(root.get(test.path))
		for _, step := range test.meanwhile {
			do(step)
		}
		w := root.send(request(http.MethodPost, test.path, form))
		if w.Code != http.StatusConflict {
			t.Errorf("%s after %q: %d, want the question again", test.path, test.meanwhile, w.Code)
			continue
		}
		root.post(test.path, hiddenForm(w.Body.String()))
	}
}

// A question names the consequences that are easy to miss.
func TestQuestionsWarn(t *testing.T) {
	root, _, _ := startGuarded(t)
	root.post("/new/queue", formOf(t, "name=q&letters=on"))
	root.post("/new/topic", formOf(t, "name=unread&configs=cleanup.policy%3D"+queue.AckPolicy))
	root.post("/topics/unread/produce", formOf(t, "value=x"))
	root.post("/new/acl", formOf(t, "user=root&rule=may+do+these+operations&operations=alter&cluster=on"))
	const ownRule = "/acls/remove?host=*&name=kafka-cluster&pattern=literal&permission=allow&principal=User:root&type=cluster"
	for path, want := range map[string]string{
		"/queues/unread/delete": "Delete queue unread with 1 message?",
		"/topics/q/delete":      "This topic is a queue",
		"/topics/q.dead/delete": "This topic is a queue",
		ownRule:                 "apply to you",
	} {
		if _, page, _ := strings.Cut(root.get(path), "<main>"); !strings.Contains(page, want) {
			t.Errorf("%s does not say %q: %s", path, want, page)
		}
	}
}

// The ACLs for everybody do not belong to a user whose name is a star.
func TestDeletedUserLeavesACLsForEverybody(t *testing.T) {
	root, _, _ := startGuarded(t)
	root.post("/new/user", formOf(t, "name=*&password=x&again=x"))
	root.post("/new/acl", formOf(t, "user=*&rule=must+not+do+these+operations&operations=delete&topic=*"))
	root.post("/users/delete?name=*", formOf(t, "x=1"))
	if !strings.Contains(root.get("/acls"), "everybody") {
		t.Error("the ACL for everybody is gone")
	}
}
