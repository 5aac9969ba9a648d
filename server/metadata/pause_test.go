package metadata

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/rules/keylimit"
)

func TestPauseRaisesItsLevel(t *testing.T) {
	w := newWorld(t, 1)
	w.apply([]Record{FeatureSet{Name: FeatureQueue, Level: JobsLevel}})
	for _, config := range []string{"share.paused=true", "share.paused.jobs=true"} {
		d, err := w.decider.Decide(w.image, incremental(kmsg.ConfigResourceTypeGroupConfig, "g", config))
		if err != nil || !slices.Equal(d.Raises, []FeatureSet{{Name: FeatureQueue, Level: PauseLevel}}) {
			t.Errorf("%s raises %v, %v", config, d.Raises, err)
		}
	}
	if r := w.alter(kmsg.ConfigResourceTypeGroupConfig, "g", "share.paused.no topic=true"); r.ErrorCode == 0 {
		t.Error("a pause for an invalid name was stored")
	}
}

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
		d, err := w.decider.Decide(w.image, req)
		if err != nil {
			t.Fatal(err)
		}
		if w.apply(d.Records); keylimit.Paused(w.image.GroupConfigs["g"], "jobs") != c.paused {
			t.Errorf("after %s=false the configs are %v", c.name, w.image.GroupConfigs["g"])
		}
	}
}
