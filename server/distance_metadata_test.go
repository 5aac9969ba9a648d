package server

import (
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestListingAllTopicsTakesOneRoundTrip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistantCluster(t)
		for _, s := range d.nodes {
			d.wantTrips(s, "Metadata", 1, func() {
				_, err := s.Client(s.self()).Request(t.Context(), kmsg.NewPtrMetadataRequest())
				d.must(err)
			})
		}
	})
}
