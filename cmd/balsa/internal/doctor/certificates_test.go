package doctor

import (
	"testing"
	"time"

	"balsa/protocol"
)

func TestCertificates(t *testing.T) {
	end := time.Date(2030, 5, 1, 12, 0, 0, 0, time.UTC)
	certificates := []protocol.Certificate{{File: "peer.pem", NotAfter: end, RenewBy: end.Add(-time.Hour)}}
	for left, want := range map[time.Duration]finding{
		2 * time.Hour: {Status: isFine, Text: "all certificates are valid until 2030-05-01"},
		time.Minute:   warningf("", "the certificate peer.pem of node 2 expires in 1m0s"),
		-time.Minute:  faultf("", "the certificate peer.pem of node 2 expired 1m0s ago: new connections fail"),
	} {
		health := &protocol.Health{Now: end.Add(-left), TLS: &protocol.TLSHealth{Certificates: certificates}}
		got := judgeCertificates([]node{{id: 1, Health: &protocol.Health{}}, {id: 2, Health: health}})
		if len(got) != 1 || got[0].Status != want.Status || got[0].Text != want.Text {
			t.Errorf("%v before the end: %+v", left, got)
		}
	}
}
