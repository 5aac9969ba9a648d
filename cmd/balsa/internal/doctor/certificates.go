package doctor

import (
	"slices"
	"time"

	"balsa/protocol/client/operator"
)

// judgeCertificates finds certificates that have expired or soon will, by the clocks of their nodes. It
// says nothing if no node has one.
func judgeCertificates(all []node) []finding {
	var ends []time.Time
	for _, n := range all {
		if n.TLS == nil {
			continue
		}
		for _, c := range n.TLS.Certificates {
			ends = append(ends, c.NotAfter)
		}
	}
	if len(ends) == 0 {
		return nil
	}
	found := judgeEach(all, operator.Report.CertificateFindings)
	first := slices.MinFunc(ends, time.Time.Compare)
	return conclude("tls", "all certificates are valid until "+first.UTC().Format(time.DateOnly), found)
}
