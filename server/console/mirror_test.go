package console_test

import (
	"net/http"
	"strings"
	"testing"

	"balsa/protocol/client/operator"
	"balsa/protocol/rules/mirroring"
)

func TestMirror(t *testing.T) {
	b := start(t, nil)
	source := mirroring.Source{Cluster: "old", Address: "<b>kafka"}
	b.createTopic("t", 1, mirroring.ConfigSource+"="+source.Config())
	for _, target := range []string{"/topics", "/topics/t", "/topics/t/partitions"} {
		page := b.get(target)
		if !strings.Contains(page, "mirror of &lt;b&gt;kafka") {
			t.Errorf("%s does not show the mirror: %s", target, page)
		}
		for _, offer := range []string{"/produce", "balsa produce", "/grow"} {
			if strings.Contains(page, offer) {
				t.Errorf("%s offers %s", target, offer)
			}
		}
	}
	if w := b.send(request(http.MethodGet, "/topics/t/produce", nil)); w.Code != http.StatusConflict {
		t.Errorf("the form for a message has the status %d", w.Code)
	}

	promoted := map[string]*string{mirroring.ConfigPromoted: new("1800000000000")}
	if err := (&operator.Cluster{Client: b.cluster}).AlterConfigs(t.Context(), "t", promoted); err != nil {
		t.Fatal(err)
	}
	page := b.get("/topics/t")
	if !strings.Contains(page, "promoted 2027-01-15 08:00 UTC") || !strings.Contains(page, "/topics/t/produce") {
		t.Errorf("after the promotion: %s", page)
	}
	b.get("/topics/t/produce")
}
