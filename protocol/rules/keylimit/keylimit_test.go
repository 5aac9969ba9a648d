package keylimit

import (
	"reflect"
	"strings"
	"testing"
	"time"
)

func TestParseRate(t *testing.T) {
	for text, want := range map[string]string{
		"100/1m": "100/1m", "5/s": "5/1s", " 7 / 90s ": "7/90s", "1/24h": "1/1d", "3/250ms": "3/250ms", "NONE": "none", "1000000/31d": "1000000/31d",
	} {
		if rate, err := ParseRate(text); err != nil || rate.String() != want {
			t.Errorf("%q is %v, %v; want %s", text, rate, err, want)
		}
	}
	for _, text := range []string{"100", "0/1s", "-1/s", "1000001/s", "x/s", "5/", "5/0s", "5/32d", "5/-1s", "5/fortnight"} {
		if _, err := ParseRate(text); err == nil || !strings.Contains(err.Error(), text) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func FuzzParseRate(f *testing.F) {
	f.Add("100/1m")
	f.Fuzz(func(t *testing.T, text string) {
		rate, err := ParseRate(text)
		if err != nil {
			return
		}
		if again, err := ParseRate(rate.String()); err != nil || again.Count != rate.Count || again.Per != rate.Per.Truncate(time.Millisecond) {
			t.Errorf("%q is %v, and that is %v, %v", text, rate, again, err)
		}
	})
}

func TestRead(t *testing.T) {
	if limits := Read(map[string]string{ConfigFair: "true", ConfigRate: None}); limits != nil {
		t.Errorf("got %+v without a limit", limits)
	}
	got := Read(map[string]string{
		ConfigInFlight: "5", ConfigRate: "10/s", ConfigInFlight + For + "a.b": "0", ConfigRate + For + "c": None,
	})
	rate := Rate{10, time.Second}
	want := &Limits{Limit{5, rate}, map[string]Limit{"a.b": {0, rate}, "c": {InFlight: 5}}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
