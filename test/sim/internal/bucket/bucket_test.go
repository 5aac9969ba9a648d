package bucket

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"balsa/server/platform/store"
	"balsa/test/sim/internal/plan"
)

func TestOutcomeOfAPut(t *testing.T) {
	for _, c := range []struct {
		fault             plan.StepKind
		ended             bool
		confirmed, stored bool
	}{
		{fault: "", confirmed: true, stored: true},
		{ended: true},
		{fault: plan.StoreOutage},
		{fault: plan.FailStore},
		{fault: plan.LoseStoreAnswers, stored: true},
		{fault: plan.LatePuts, stored: true},
		{fault: plan.DropPuts, confirmed: true},
		{fault: plan.ChangePuts, confirmed: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := New(time.Millisecond)
			b.Inflict(1, c.fault, 100)
			client := &Client{Bucket: b, Node: 1, Ended: func() bool { return c.ended }}
			confirmed := client.Put(t.Context(), "a", strings.NewReader("data"), 4) == nil
			data, _ := store.ReadAll(t.Context(), &Client{Bucket: b, Node: 2}, "a", 4)
			if stored := string(data) == "data"; confirmed != c.confirmed || stored != c.stored {
				t.Errorf("%+v: confirmed is %t, stored is %t", c, confirmed, stored)
			}
		})
	}
}
