package metadata

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestFilterConfigs(t *testing.T) {
	w := newWorld(t, 1)
	for op, want := range map[string]string{
		`share.filter.orders={"type":["x"]}`: "", `share.filter.a.b={}`: "",
		`share.filter.orders={"type":"x"}`: "list of values", `share.filter.a b={}`: "name of a topic",
		`share.filter.={}`: "name of a topic", `share.filter={}`: "share.filter.TOPIC", `share.filter.orders+={}`: "LIST",
	} {
		r := w.alter(onGroup, "billing", op)
		if valid := r.ErrorCode == 0; valid != (want == "") || !valid && (r.ErrorCode != kerr.InvalidConfig.Code || !strings.Contains(text(r.ErrorMessage), want)) {
			t.Errorf("%s: code %d, %s", op, r.ErrorCode, text(r.ErrorMessage))
		}
	}
	if got := w.image.ShareFilter("billing", "orders"); got != `{"type":["x"]}` {
		t.Errorf("the filter is %s", got)
	}
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: onGroup, ResourceName: "billing"}, {ResourceType: onGroup, ResourceName: "other"}}
	for i, want := range []string{"share.filter.a.b share.filter.orders", ""} {
		var shown []string
		for _, c := range NewResolver(w.config).DescribeConfigs(w.image, req).Resources[i].Configs {
			if strings.HasPrefix(c.Name, ShareFilterPrefix) {
				shown = append(shown, c.Name)
			}
		}
		if got := strings.Join(shown, " "); got != want {
			t.Errorf("%s shows %q, want %q", req.Resources[i].ResourceName, got, want)
		}
	}
	w.alter(onGroup, "billing", "-share.filter.orders")
	if got := w.image.ShareFilter("billing", "orders"); got != "" {
		t.Errorf("the filter is still %s", got)
	}
}
