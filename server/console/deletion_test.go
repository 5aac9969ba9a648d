package console_test

import (
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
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
