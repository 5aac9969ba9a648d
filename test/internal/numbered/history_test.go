package numbered

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"balsa/test/internal/check"
)

func TestHistoryOfALoad(t *testing.T) {
	l, rng := &Load{began: time.Now().Add(-time.Hour)}, rand.New(rand.NewPCG(1, 2))
	var values [][]byte
	for seq := range int64(2) {
		id := ID{Partition: 1, Seq: seq}
		l.acknowledged(l.sending(id, l.began), seq, l.began.Add(time.Duration(seq)*time.Minute))
		values = append(values, EncodeValue(id, 10, rng))
	}
	for name, test := range map[string]struct {
		checker *Checker
		log     [][]byte
		want    check.Kind
	}{
		"all is there":               {l.Checker(), values, ""},
		"the end is lost":            {l.Checker(), values[:1], check.Lost},
		"the end is after the point": {l.CheckerAsOf(l.began.Add(time.Second)), values[:1], ""},
		"the start is not":           {l.CheckerAsOf(l.began.Add(time.Second)), nil, check.Lost},
		"a value is damaged":         {l.CheckerAsOf(time.Time{}), [][]byte{values[0][1:]}, check.Changed},
	} {
		for offset, value := range test.log {
			test.checker.Add(1, Stored{int64(offset), value})
		}
		err := test.checker.Finish().Err()
		if (err == nil) != (test.want == "") || err != nil && !strings.HasPrefix(err.Error(), string(test.want)) {
			t.Errorf("%s: want %q, got %v", name, test.want, err)
		}
	}
}
