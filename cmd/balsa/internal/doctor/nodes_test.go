package doctor

import (
	"strings"
	"testing"
	"time"

	"balsa/protocol"
)

func TestDoctorBlamesTheClockHere(t *testing.T) {
	health := &protocol.Health{}
	all := []node{{1, time.Hour, health}, {2, time.Hour, health}}
	if found := judgeClocks(all); len(found) != 1 || !strings.Contains(found[0].Text, "clock of this machine") {
		t.Errorf("%+v", found)
	}
	if found := judgeClocks(all[:1]); len(found) != 1 || !strings.Contains(found[0].Text, "clock of node 1 is 1h0m ahead") {
		t.Errorf("%+v", found)
	}
}
