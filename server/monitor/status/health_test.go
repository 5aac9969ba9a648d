package status

import (
	"testing"
	"time"

	"balsa/protocol"
)

func TestTheLagOfTheBackupLeadsToItsPoint(t *testing.T) {
	point := time.UnixMilli(3000)
	stale := protocol.Health{Archive: &protocol.ArchiveHealth{BackupPoint: point, BackupLag: time.Second}}
	if h := dated(stale, point.Add(time.Second+time.Microsecond)); !h.Now.Add(-h.Archive.BackupLag).Equal(point) {
		t.Errorf("at %v the lag is %v, but the point is %v", h.Now, h.Archive.BackupLag, point)
	}
}
