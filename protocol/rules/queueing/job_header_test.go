package queueing

import (
	"cmp"
	"strings"
	"testing"
)

const now = 1_800_000_000_000

func TestChecker(t *testing.T) {
	const day, delay, at, level = 86_400_000, DelayHeader + "=", DeliverAtHeader + "=", "balsa.priority="
	for _, c := range []struct {
		headers string // separated by |
		ahead   int64
		refusal string
	}{
		{delay + "86400000", day, ""},
		{delay + " 86400000.0\n", day, ""},
		{delay + "8.64E7", day, ""},
		{delay + "0.25", 1, ""},
		{delay + "-5", 0, ""},
		{delay + "316224000000", 316_224_000_000, ""},
		{delay + "316224000001", 0, "10 years"},
		{delay + "1e300", 0, "10 years"},
		{delay + "24h", 0, `balsa.delay.ms has the value "24h": want milliseconds`},
		{delay, 0, "want milliseconds"},
		{delay + "NaN", 0, "want milliseconds"},
		{delay + "86,400", 0, "want milliseconds"},
		{delay + "\x00\x00\x00\x00\x05&\\\x00", 0, "decimal digits"},
		{delay + strings.Repeat("0", maxHeaderValue), 0, ""},
		{delay + strings.Repeat("0", maxHeaderValue+1), 0, "want milliseconds"},
		{at + "1800086400000.0", day, ""},
		{at + "2027-01-16T08:00:00Z", day, ""},
		{at + "2027-01-16 09:00:00.000+01:00", day, ""},
		{at + "0", 0, ""},
		{at + "1700000000000", 0, ""},
		{at + "2027-01-16T08:00:00", 0, "with a zone"},
		{at + "2027-01-16", 0, "with a zone"},
		{at + "1800086400", 0, "looks like seconds"},
		{at + "1800086400.25", 0, "looks like seconds"},
		{at + "1800086400000000", 0, "micro"},
		{at + "1800086400000000000", 0, "nano"},
		{level + " HIGH", 0, ""},
		{level + "9", 0, "want high, normal or low"},
		{level + "high|" + level + "High", 0, ""},
		{level + "high|" + level + "low", 0, "twice"},
		{delay + "5|" + delay + "5.0", 5, ""},
		{delay + "5|" + delay + "6", 0, "twice"},
		{delay + "0|" + at + "1800086400000", day, ""},
		{delay + "5|" + at + "1800086400000", 0, "only one"},
		{"balsa.delay=5", 0, "want balsa.delay.ms"},
		{"Balsa-Deliver-At=5", 0, "want balsa.deliver.at"},
		{"balsa.Priority=high", 0, "want balsa.priority"},
		{"balsa.dedup.id=5", 0, "want balsa.deduplication.id"},
		{"balsa.delivered.by=ada|delay=soon|balsa.deduplication.id=x", 0, ""},
	} {
		checker, refusal := HeaderChecker{Now: now}, ""
		for header := range strings.SplitSeq(c.headers, "|") {
			name, value, _ := strings.Cut(header, "=")
			if err := cmp.Or(MisspeltHeader([]byte(name)), checker.Add([]byte(name), []byte(value))); err != nil {
				refusal = err.Error()
			}
		}
		if c.refusal == "" && (refusal != "" || checker.ahead() != c.ahead) || !strings.Contains(refusal, c.refusal) {
			t.Errorf("%q: %d ms ahead, refusal %q", c.headers, checker.ahead(), refusal)
		}
	}
}

func FuzzChecker(f *testing.F) {
	f.Add(DelayHeader, []byte("8.64E7"))
	f.Add(DeliverAtHeader, []byte("2027-01-16T08:00:00Z"))
	f.Fuzz(func(t *testing.T, name string, value []byte) {
		c := HeaderChecker{Now: now}
		if c.Add([]byte(name), value) == nil && c.ahead() > MaxDelay.Milliseconds() {
			t.Errorf("%d ms ahead", c.ahead())
		}
	})
}

// ahead returns the delay that the headers so far ask for, in ms.
func (c *HeaderChecker) ahead() int64 { return max(0, c.delay.value, max(c.at.value, 0)-c.Now) }
