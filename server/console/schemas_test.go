package console_test

import (
	"html"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"balsa/protocol/client/schemas"
	"balsa/protocol/client/schemas/schemastest"
	"balsa/server/config"
	"balsa/server/console"
)

const (
	citySchema = `{"type":"record","name":"City","fields":[{"name":"city_name","type":"string"}]}`
	avroLyon   = "\x00\x00\x00\x00\x01\x08Lyon"
)

// startWithRegistry starts a console whose topic cities has schema 1. With ACLs, root logs in.
func startWithRegistry(t *testing.T, acls bool) (*browser, *schemastest.Registry) {
	t.Helper()
	fake := new(schemastest.Registry)
	fake.Add("cities-value", sr.TypeAvro, citySchema)
	registry, err := schemas.New(schemas.Config{URL: "http://registry.invalid", Transport: fake})
	if err != nil {
		t.Fatal(err)
	}
	c := config.Default()
	if acls {
		c.Authorize, c.SuperUsers = true, []string{"User:root"}
	}
	b := startWith(t, c, slog.New(slog.DiscardHandler), func(c *console.Config) {
		c.Schemas, c.ACLs, c.Login = registry, acls, anyPassword
	})
	b.post("/login", url.Values{"user": {"root"}})
	b.post("/new/topic", formOf(t, "name=cities&partitions=1"))
	return b, fake
}

// answersWith checks a page, or the answer to a form. A text that begins with ! must be missing.
func (b *browser) answersWith(target string, form url.Values, texts ...string) {
	b.Helper()
	method := http.MethodGet
	if form != nil {
		method = http.MethodPost
	}
	page := html.UnescapeString(b.send(request(method, target, form)).Body.String())
	for _, text := range texts {
		if wanted, missing := strings.CutPrefix(text, "!"); strings.Contains(page, wanted) == missing {
			b.Errorf("%s %s: want %q in\n%s", method, target, text, page)
		}
	}
}

func TestSchemaSearch(t *testing.T) {
	b, fake := startWithRegistry(t, false)
	fake.Add("other-value", sr.TypeProtobuf, `syntax = "proto3"; message M { int64 total = 1; }`)
	b.produce("cities", kgo.StringRecord(avroLyon), kgo.StringRecord("\x00\x00\x00\x00\x02\x00\x08\x64"))
	b.answersWith("/topics/cities?open=0-0&as=hex", nil, `{"city_name":"Lyon"}`, "Avro schema 1", "01 08 4c")
	b.answersWith("/topics/cities?find=city_name", nil, "1 match: all")
	b.answersWith("/topics/cities?where=total>9", nil, "1 match: all")
	b.answersWith("/topics/cities?where=total<9", nil, "No match")
	b.produce("cities", kgo.StringRecord(avroLyon[:7]))
	b.answersWith("/topics/cities?open=0-2", nil, "Not decoded: Avro schema 1: unexpected EOF")
	b.answersWith("/topics/cities?where=total<9", nil, "could not decode", "open=0-2", "!No match")
	b.answersWith("/topics/cities?where=total<9&at=0-1&unsearched=0-2", nil, "could not decode", "!No match")
}

func TestSchemaForms(t *testing.T) {
	b, fake := startWithRegistry(t, false)
	const send = "/topics/cities/produce"
	fake.Add("cities-value", sr.TypeAvro, `"int"`)
	fake.Add("cities-key", sr.TypeJSON, `{}`)
	b.produce("cities", kgo.KeyStringRecord("\x00\x00\x00\x00\x03{ }", avroLyon), kgo.StringRecord("plain"))
	b.answersWith(send+"?copy=0-0", nil, `"city_name": "Lyon"`, "selected>Avro schema 1", "hex:00000000037b207d")
	b.answersWith(send+"?copy=0-1", nil, `"raw" selected`)
	b.answersWith(send, formOf(t, "value=true"), "does not fit Avro schema 2", "Avro schema 2, the latest")
	for form, want := range map[string]string{
		"value=1": "\x00\x00\x00\x00\x02\x02", "value=1&value-schema=raw": "1", "value=hex:ff": "\xff",
		`value={"city_name":"Lyon"}&value-schema={"id":1}`: avroLyon,
	} {
		if got := b.get(strings.Replace(b.post(send, formOf(t, form)), "?", "/raw?", 1)); got != want {
			t.Errorf("%s stores %q, want %q", form, got, want)
		}
	}
	fake.Fail(schemastest.Unavailable)
	b.createTopic("new", 1)
	b.answersWith("/topics/new/produce", formOf(t, "value=1"), "was not sent", "unavailable", "send as written")
}

func TestSchemasOfOtherTopics(t *testing.T) {
	root, _ := startWithRegistry(t, true)
	allow := func(rule string) { root.post("/new/acl", formOf(t, "user=ann&rule=may+do+these+operations&"+rule)) }
	root.post("/new/topic", formOf(t, "name=own&partitions=1"))
	allow("operations=read,write&topic=own")
	ann := &browser{T: t, console: root.console}
	ann.post("/login", url.Values{"user": {"ann"}})
	forged := ann.post("/topics/own/produce", formOf(t, "value=hex:000000000100"))
	root.answersWith(forged, nil, "city_name")
	for range 2 {
		ann.answersWith(forged, nil, "belongs to no topic", "!city_name")
		ann.answersWith("/topics/own/produce", formOf(t, `value={}&value-schema={"id":1}`), "belongs to no topic")
		ann.answersWith("/topics/cities/produce", formOf(t, "value={}"), "You may not", "!city_name", "!Avro")
		ann.answersWith("/topics/cities/produce", nil, "!Avro")
		allow("operations=describe&topic=cities")
	}
	allow("operations=read&topic=cities")
	ann.answersWith(forged, nil, "city_name")
}

func TestSubjectsNamedAfterRecords(t *testing.T) {
	b, fake := startWithRegistry(t, false)
	fake.Add("events-City", sr.TypeAvro, citySchema)
	b.createTopic("events", 1)
	const send = "/topics/events/produce"
	b.answersWith(send, nil, "Avro schema 2, the latest of events-City", `"raw" selected`)
	b.answersWith(send, formOf(t, `value={"city_name":"Lyon"}`), "was not sent", "choose the schema")
	stored := b.post(send, formOf(t, `key=k&value={"city_name":"Lyon"}&value-schema={"id":2}`))
	if got := b.get(strings.Replace(stored, "?", "/raw?", 1)); got != "\x00\x00\x00\x00\x02\x08Lyon" {
		t.Errorf("stored %q", got)
	}
}

func TestRecordSubjectsOfOtherTopics(t *testing.T) {
	root, fake := startWithRegistry(t, true)
	fake.Add("own-eu-Secret", sr.TypeAvro, citySchema)
	fake.Add("own-City", sr.TypeAvro, citySchema)
	root.post("/new/topic", formOf(t, "name=own&partitions=1"))
	root.post("/new/acl", formOf(t, "user=ann&rule=may+do+these+operations&operations=read,write&topic=own"))
	ann := &browser{T: t, console: root.console}
	ann.post("/login", url.Values{"user": {"ann"}})
	ann.answersWith("/topics/own/produce", nil, "own-City", "!Secret")
}

func TestAmbiguousMessage(t *testing.T) {
	b, fake := startWithRegistry(t, false)
	fake.Add("cities-value", sr.TypeProtobuf,
		`syntax = "proto3"; message M { map<int32, int32> m = 1; message A {} message B {} }`)
	b.produce("cities", kgo.StringRecord("\x00\x00\x00\x00\x02\x04\x00\x02"))
	b.answersWith("/topics/cities?open=0-0", nil, ">ambiguous<", "Ambiguous: the message may also be M.A")
	b.answersWith("/topics/cities/produce?copy=0-0", nil, "selected>Protobuf schema 2 (M.B), the latest; some clients")
}

func TestScheduleForQueueWithSchemas(t *testing.T) {
	b, fake := startWithRegistry(t, false)
	fake.Add("jobs-value", sr.TypeAvro, citySchema)
	b.createQueues("jobs", "plain")
	const schedule, warning = "name=a&cron=@daily&value={}&queue=", "sends its message as plain text"
	b.post("/new/schedule", formOf(t, schedule+"plain"))
	b.answersWith("/new/schedule", formOf(t, schedule+"jobs"), warning, "Save anyway")
	b.post("/new/schedule", formOf(t, schedule+"jobs&confirmed=jobs"))
	b.answersWith("/schedules/edit?queue=jobs&name=a", formOf(t, "cron=@hourly"), warning)
	b.answersWith("/schedules/run?queue=jobs&name=a", nil, warning)
}
