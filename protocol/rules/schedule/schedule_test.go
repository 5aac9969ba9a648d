package schedule

import (
	"strings"
	"testing"
)

func TestCheck(t *testing.T) {
	room := MaxBytes - len(`{"cron":"@daily","value":""}`)
	for want, d := range map[string]Definition{
		"":                  {Value: strings.Repeat("<", room)},
		"the limit is 8192": {Value: strings.Repeat("<", room+1)},
		"UTF-8":             {Key: "\xff"},
		"has no name":       {Headers: map[string]string{"": "x"}},
		IDHeader:            {Headers: map[string]string{IDHeader: "x"}},
		"the broker's":      {Headers: map[string]string{"__dlq.errors.topic": "x"}},
		`"urgent"`:          {Headers: map[string]string{"balsa.priority": "urgent"}},
	} {
		d.Cron = "@daily"
		if err := d.Check(); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
	for name, valid := range map[string]bool{
		"a.B_c-1": true, strings.Repeat("n", maxName): true, strings.Repeat("n", maxName+1): false, "": false,
		"..": false, "a b": false, "a@b": false,
	} {
		if err := CheckName(name); (err == nil) != valid {
			t.Errorf("%q: %v", name, err)
		}
	}
}

// The metadata and the logs of released versions have these values.
func TestStoredForms(t *testing.T) {
	const value = `{"cron":"0 3 * * *","timezone":"Europe/Berlin","key":"k","value":"v","headers":{"a":"b"},"paused":true,` +
		`"created":7,"since":"2027-01-01T00:00:00Z","partition":2}`
	if s, err := Read(value); err != nil || s.String() != value {
		t.Errorf("%s, %v", s.String(), err)
	}
	if id := Producer("nightly", 7); id != 0x5c8e4240c6597cc2 || !IsProducer(id) || IsProducer(-1) || IsProducer(1<<40) {
		t.Errorf("producer %#x", id)
	}
}

func FuzzParseRequest(f *testing.F) {
	for _, value := range []string{Pause, Resume, `{"cron":"@daily","value":"v","headers":{"a":"b"}}`, "null", "{}{}"} {
		f.Add(value)
	}
	f.Fuzz(func(t *testing.T, value string) {
		asked, err := ParseRequest(value)
		if err != nil || asked.Check() != nil {
			return
		}
		stored := Stored{Definition: asked.Definition}
		if again, err := Read(stored.String()); err != nil || !again.Equal(&asked.Definition) {
			t.Errorf("%s is read as %+v, %v", stored.String(), again, err)
		}
	})
}
