package registry

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"balsa/internal/testenv"
	"balsa/protocol/rules/registering"
	"balsa/protocol/rules/schemadef"
	"balsa/server/access"
	"balsa/server/registry/subjects"
)

// A command is a method, a path and a body. A text between « and » becomes a JSON string. Each command
// goes to another of two nodes, and a third node must finally have the same state.
func TestTranscripts(t *testing.T) {
	quoted := regexp.MustCompile(`«.*?»`)
	testenv.Transcripts(t, func(t *testing.T, file string) {
		cluster := newFakeLog()
		here, there := cluster.node(), cluster.node()
		testenv.Transcript(t, file, func(method string, args []string) string {
			here, there = there, here
			body := quoted.ReplaceAllStringFunc(strings.Join(args[1:], " "), func(text string) string {
				return strconv.Quote(strings.Trim(text, "«»"))
			})
			return ask(t.Context(), here, method, args[0], body)
		})
		const all = "/schemas?deleted=true&modern"
		got := ask(t.Context(), cluster.node(), http.MethodGet, all, "")
		if want := ask(t.Context(), here, http.MethodGet, all, ""); got != want {
			t.Errorf("a new node has %s, want %s", got, want)
		}
	})
}

func TestLimits(t *testing.T) {
	r := newFakeLog().node()
	want := func(got, text string) {
		t.Helper()
		if !strings.Contains(got, text) {
			t.Errorf("got %.300s, want %q", got, text)
		}
	}
	post := func(subject, members string) string {
		return ask(t.Context(), r, http.MethodPost, "/subjects/"+subject+"/versions", "{"+members+"}")
	}
	sized := func(n int) string { return `"schema":"\"int\"` + strings.Repeat(" ", n-len(`"int"`)) + `"` }
	want(post("large", sized(schemadef.MaxSchemaBytes)), "200 ")
	want(post("large", sized(schemadef.MaxSchemaBytes+1)), "larger than 1 MiB")
	want(register(t, r, strings.Repeat("s", subjects.MaxName), 0), "200 ")
	want(register(t, r, strings.Repeat("s", subjects.MaxName+1), 0), "1 to 1000 bytes")
	want(post("m", sized(5)+`,"metadata":{"a":"`+strings.Repeat("a", maxAttachmentBytes)+`"}`), "larger than 64 KiB")

	want(register(t, r, "chain0", 0), "200 ")
	for n := 1; n <= schemadef.MaxReferences+1; n++ {
		reference := fmt.Sprintf(`,"references":[{"name":"a","subject":"chain%d","version":1}]`, n-1)
		if got := post(fmt.Sprint("chain", n), sized(5)+reference); n <= schemadef.MaxReferences {
			want(got, "200 ")
		} else {
			want(got, "more than 100 references")
		}
	}
}

func TestPort(t *testing.T) {
	h := &handler{Registry: newFakeLog().node()}
	for _, c := range []struct {
		method, target, header string
		body                   io.Reader
		want                   string
	}{
		{"POST", "/subjects/a/versions", "Origin: http://site.example", strings.NewReader(numbered(1)), "403 "},
		{"POST", "/subjects/a/versions", "", io.LimitReader(spaces{}, maxBodyBytes+1), `413 {"error_code":413`},
		{"POST", "/subjects/a/versions", "", strings.NewReader("\ufeff" + numbered(1)), `200 {"id":1}`},
		{"GET", "/schemas/ids/1", "Confluent-Accept-Unknown-Properties: true", nil, `"guid":"`},
		{"GET", "/subjects", "Accept: application/json", nil, `200 ["a"] application/json`},
		{"GET", "/subjects", "", nil, "application/vnd.schemaregistry.v1+json"},
	} {
		req, answer := httptest.NewRequestWithContext(t.Context(), c.method, c.target, c.body), httptest.NewRecorder()
		if name, value, ok := strings.Cut(c.header, ": "); ok {
			req.Header.Set(name, value)
		}
		h.ServeHTTP(answer, req)
		got := fmt.Sprintf("%d %s %s", answer.Code, answer.Body, answer.Header().Get("Content-Type"))
		if !strings.Contains(got, c.want) {
			t.Errorf("%s %s: got %s, want %q", c.method, c.target, got, c.want)
		}
	}
}

type spaces struct{}

func (spaces) Read(p []byte) (int, error) { return copy(p, strings.Repeat(" ", len(p))), nil }

func FuzzCall(f *testing.F) {
	f.Add(uint8(1), "/subjects/a/versions",
		`{"schema":"\"int\"","references":[{"name":"a","subject":"a","version":-1}]}`)
	f.Add(uint8(1), "/balsa/import", `{"subject":"a","id":2147483647,"version":2147483647,"schema":"x","deleted":true}`)
	f.Add(uint8(0), "/schemas?offset=1&limit=1&latestOnly=true", "")
	f.Add(uint8(2), "/config/a", `{"compatibility":"full","compatibilityGroup":"g"}`)
	f.Add(uint8(3), "/subjects/a/versions/latest?permanent=true", "")
	f.Fuzz(func(t *testing.T, method uint8, target, body string) {
		r := newFakeLog().node()
		register(t, r, "a", 1)
		c := registering.Call{Method: []string{"GET", "POST", "PUT", "DELETE"}[method%4], Target: target}
		c.Body = []byte(body)
		if answer := r.Answerer()(t.Context(), access.Caller{}, c); answer.Status >= 500 {
			t.Errorf("%d %s", answer.Status, answer.Body)
		}
		if got := ask(t.Context(), r, http.MethodGet, "/schemas/ids/1/schema", ""); got != `200 {"type":"int","n":1}` {
			t.Errorf("id 1 has become %s", got)
		}
	})
}
