package lease

import (
	"testing"
	"time"
)

// To a node that starts with its clock ahead, a running freeze seems to have ended.
func TestFreezeOutlastsAWrongClock(t *testing.T) {
	rightTime := time.Now().AddDate(0, -1, 0)
	kept := Freezes{}.with(Freeze{Until: rightTime.Add(freezeTime).UnixMilli()})
	if len(kept.After(rightTime.UnixMilli())) != 1 {
		t.Errorf("with the right time, the freezes are %v", kept)
	}
}
