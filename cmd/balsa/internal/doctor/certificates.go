package doctor

import (
	"slices"
	"time"

	"balsa/internal/human"
)

// judgeCertificates finds certificates that have expired or soon will, by the clocks of their nodes. It
// says nothing if no node has one.
func judgeCertificates(all []node) []finding {
	const remedy = "replace the file; the node reads it without a restart"
	var found []finding
	var ends []time.Time
	for _, n := range all {
		if n.TLS == nil {
			continue
		}
		for _, c := range n.TLS.Certificates {
			switch left := c.NotAfter.Sub(n.Now).Round(time.Second); {
			case n.Now.After(c.NotAfter):
				found = append(found, faultf(remedy,
					"the certificate %s of node %d expired %s ago: new connections fail",
					c.File, n.id, human.Roughly(-left)))
			case n.Now.After(c.RenewBy):
				found = append(found, warningf(remedy, "the certificate %s of node %d expires in %s",
					c.File, n.id, human.Roughly(left)))
			}
			ends = append(ends, c.NotAfter)
		}
	}
	if len(ends) == 0 {
		return nil
	}
	first := slices.MinFunc(ends, time.Time.Compare)
	return conclude("tls", "all certificates are valid until "+first.UTC().Format(time.DateOnly), found)
}
