//go:build sim

package bubble

import (
	"os"
	"testing"
	"testing/cryptotest"
	"testing/synctest"
	"time"

	"balsa/cmd/balsa/consumetest"
	"balsa/internal/testenv"
	"balsa/test/sim/internal/director"
	"balsa/test/sim/internal/process"
	"balsa/test/sim/internal/work"
)

// TestPlan is the program that runs one plan; only a test can have a bubble. Package sim builds it
// with process.Overlay, and starts it once for each run, because a broker's panic ends it.
func TestPlan(t *testing.T) {
	if !process.Supported {
		testenv.Skip(t, "`make sim` runs this test")
	}
	const dir = director.Dir(".")
	p, err := dir.ReadPlan()
	if err != nil {
		t.Fatal(err)
	}
	out, err := os.Create(dir.LogFile())
	if err != nil {
		t.Fatal(err)
	}
	date := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	if old, err := os.Stat(dir.OldData()); err == nil {
		date = old.ModTime().Add(time.Minute) // so that the records have not expired
	}
	seed := p.Seed<<16 ^ p.Order
	cryptotest.SetGlobalRandom(t, seed)
	synctest.Test(t, func(t *testing.T) {
		process.Seed(seed)
		process.SetDate(date)
		env := &work.Env{Plan: p, Follow: consumetest.Follow}
		result := New(env, dir, out).Run(t.Context())
		if err := dir.WriteResult(result, env.History); err != nil {
			t.Fatal(err)
		}
	})
}
