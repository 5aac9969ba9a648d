//go:build sim

package bubble

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"balsa/cmd/balsa/consumetest"
	"balsa/test/sim/internal/director"
	"balsa/test/sim/internal/process"
	"balsa/test/sim/internal/work"
)

// TestPlan is the program that runs one plan; only a test can have a bubble. Package sim builds it
// with process.Overlay, and starts it once for each run, because a broker's panic ends it.
func TestPlan(t *testing.T) {
	dir := director.Dir(os.Getenv(director.DirVariable))
	if dir == "" || !process.Supported {
		t.Skip("`make sim` runs this test")
	}
	p, err := dir.ReadPlan()
	if err != nil {
		t.Fatal(err)
	}
	out, err := os.Create(dir.LogFile())
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	synctest.Test(t, func(t *testing.T) {
		process.SetDate(now)
		env := &work.Env{Plan: p, Follow: consumetest.Follow}
		result := New(env, filepath.Join(string(dir), "disks"), out).Run(t.Context())
		if err := dir.WriteResult(result, env.History); err != nil {
			t.Fatal(err)
		}
	})
}
