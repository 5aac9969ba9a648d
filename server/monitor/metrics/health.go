package metrics

import (
	"balsa/protocol"
	"balsa/protocol/rules/nodestate"
)

func (s sheet) diskCondition(is nodestate.Condition) {
	unhealthy := s.gauge("disk_unhealthy", "1 for the condition that the node's disk is in, if any.", "condition")
	for _, c := range nodestate.Faults() {
		unhealthy(number(c == is), string(c))
	}
}

func (s sheet) certificates(all []protocol.Certificate) {
	expiry := s.gauge("certificate_expiry_timestamp_seconds", "When a certificate that is in use expires.", "file")
	renewal := s.gauge("certificate_renew_by_timestamp_seconds",
		"14 days before a certificate expires, or a fifth of its lifetime if that is less.", "file")
	for _, c := range all {
		expiry(float64(c.NotAfter.Unix()), c.File)
		renewal(float64(c.RenewBy.Unix()), c.File)
	}
}
