package tlsfiles

import (
	"testing"
	"time"

	"balsa/internal/testenv"
)

func TestChainEndsWithItsFirstCertificate(t *testing.T) {
	for _, valid := range []time.Duration{time.Hour, 9000 * time.Hour} {
		w := newWorld(t)
		want := w.now.Add(valid).Truncate(time.Second)
		cert, key := w.issue("leaf", testenv.CertOptions{NotAfter: want})
		w.write("cert", append(cert, w.ca.PEM...))
		w.write("key", key)
		if err := w.open(); err != nil {
			t.Fatal(err)
		}
		all := w.store.Validities()
		if valid > time.Hour {
			want = all[1].NotAfter
		}
		if !all[0].NotAfter.Equal(want) || all[0].File != w.files().Cert || all[1].File != w.files().CA {
			t.Errorf("%+v, want the end %v", all, want)
		}
	}
}

func TestShortLivedCertificateIsReportedLate(t *testing.T) {
	end := time.Unix(1e9, 0)
	for life, want := range map[time.Duration]time.Duration{10 * time.Hour: 2 * time.Hour, 9000 * time.Hour: soon} {
		if got := end.Sub(Validity{NotBefore: end.Add(-life), NotAfter: end}.RenewBy()); got != want {
			t.Errorf("a certificate for %v is reported %v before its end", life, got)
		}
	}
}
