package backup

import (
	"testing"
	"testing/synctest"

	"balsa/server/archive/lease"
	"balsa/server/platform/store"
	"balsa/server/platform/store/storetest"
)

func TestAReaderOpensAlthoughEverySecondRequestFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		memory, requests := storetest.New(), 0
		opened, err := store.Wrap(memory, "")
		if err != nil {
			t.Fatal(err)
		}
		memory.Set(lease.ClaimName, []byte(lease.NewClaim(opened, "test", 1).String()))
		memory.Intercept(func(storetest.Op, string) (fault storetest.Fault) {
			if requests++; requests%2 == 0 {
				fault.Before = errStore
			}
			return fault
		})
		if _, err := NewReader(t.Context(), opened, Latest); err != nil {
			t.Error(err)
		}
	})
}
