//go:build schemas

package schemas

import (
	"flag"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
)

var (
	avroSeed  = flag.Uint64("avro-seed", 1, "seed of the pairs of Avro schemas")
	avroPairs = flag.Int("avro-pairs", 5000, "number of those pairs")
)

type pair struct {
	writer, reader string
	want           string // a line of java/Verdicts.java
	got            answer // the verdict, or the refusal of either schema
}

// TestAvroVerdicts compares the registry's verdicts at the default level, BACKWARD, with those of
// Apache Avro's Java library.
func TestAvroVerdicts(t *testing.T) {
	s := start(t, 1)
	pairs := make([]pair, *avroPairs)
	var input strings.Builder
	for i := range pairs {
		pairs[i].writer, pairs[i].reader = avroPair(*avroSeed, uint64(i))
		fmt.Fprintf(&input, "%s\n%s\n", pairs[i].writer, pairs[i].reader)
	}
	verdicts := strings.Split(s.run(input.String(), java("Verdicts.java")...), "\n")
	const callers = 8
	var wg sync.WaitGroup
	for first := range callers {
		wg.Go(func() {
			for i := first; i < len(pairs); i += callers {
				pairs[i].want = verdicts[i]
				if err := s.judge(fmt.Sprint("pair-", i), &pairs[i]); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	wg.Wait()
	if !t.Failed() {
		compareVerdicts(t, pairs)
	}
}

func (s *suite) judge(subject string, p *pair) (err error) {
	path := "/subjects/" + subject + "/versions"
	p.got, err = call(s.Context(), http.MethodPost, s.registries[0]+path, &schema{Text: p.writer})
	if p.got.ok() {
		address := s.registries[0] + "/compatibility" + path + "/latest?verbose=true"
		p.got, err = call(s.Context(), http.MethodPost, address, &schema{Text: p.reader})
	}
	return err
}

// compareVerdicts shows the shortest pairs of each kind of disagreement.
func compareVerdicts(t *testing.T, pairs []pair) {
	slices.SortStableFunc(pairs, func(a, b pair) int { return len(a.writer+a.reader) - len(b.writer+b.reader) })
	wanted, reasons, disagreements := map[string]int{}, map[string]int{}, map[string]int{}
	reason := regexp.MustCompile(`([A-Z_]+) at /`)
	for _, p := range pairs {
		want, _, _ := strings.Cut(p.want, " ")
		wanted[want]++
		first := ""
		if found := reason.FindStringSubmatch(p.want); found != nil {
			first = found[1]
			reasons[first]++
		}
		got := "incompatible"
		switch {
		case p.got.Compatible:
			got = "compatible"
		case strings.Contains(p.got.body, "Invalid AVRO schema"): // a verdict on the reader has it, too
			got, first = "invalid", ""
		case !p.got.ok():
			got = fmt.Sprint("status ", p.got.status)
		}
		if got != want {
			class := fmt.Sprintf("Avro says %s, balsa %s", strings.TrimSpace(want+" "+first), got)
			if disagreements[class]++; disagreements[class] <= 3 {
				t.Errorf("%s\nwriter: %s\nreader: %s\nAvro:   %s\nbalsa:  %s",
					class, p.writer, p.reader, p.want, p.got.body)
			}
		}
	}
	t.Logf("seed %d: Avro's verdicts are %v, its first reasons %v", *avroSeed, wanted, reasons)
	for _, class := range slices.Sorted(maps.Keys(disagreements)) {
		t.Errorf("%s: %d pairs", class, disagreements[class])
	}
	const allReasons = 6 // SchemaIncompatibilityType
	if min(wanted["compatible"], wanted["incompatible"]) < len(pairs)/4 || len(reasons) < allReasons {
		t.Error("a verdict is rare, or a reason is missing: the test proves too little")
	}
}
