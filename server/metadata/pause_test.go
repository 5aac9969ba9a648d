package metadata

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/protocol/rules/keylimit"
)

func TestAlterConfigsEndsAPauseOnlyByName(t *testing.T) {
	w := newWorld(t, 1)
	w.alter(kmsg.ConfigResourceTypeGroupConfig, "g", "share.paused=true")
	for _, c := range []struct {
		name   string
		paused bool
	}{{keylimit.ConfigFair, true}, {keylimit.ConfigPaused, false}} {
		req := kmsg.NewPtrAlterConfigsRequest()
		req.Resources = []kmsg.AlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "g",
			Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: c.name, Value: kmsg.StringPtr("false")}},
		}}
		d, err := w.decider.Decide(w.image, acl.Anonymous, req)
		if err != nil {
			t.Fatal(err)
		}
		if w.apply(d.Records); keylimit.Paused(w.image.GroupConfigs("g"), "jobs") != c.paused {
			t.Errorf("after %s=false the configs are %v", c.name, w.image.GroupConfigs("g"))
		}
	}
}
