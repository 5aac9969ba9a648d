package operator

import (
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestFeaturesOfMixedReleases(t *testing.T) {
	type supported = []kmsg.ApiVersionsResponseSupportedFeature
	type finalized = []kmsg.ApiVersionsResponseFinalizedFeature
	answers := []*kmsg.ApiVersionsResponse{{
		SupportedFeatures:      supported{{Name: "a", MaxVersion: 6}, {Name: "b", MaxVersion: 1}},
		FinalizedFeaturesEpoch: 7, FinalizedFeatures: finalized{{Name: "a", MaxVersionLevel: 3}},
	}, {
		SupportedFeatures:      supported{{Name: "a", MaxVersion: 5}},
		FinalizedFeaturesEpoch: 8, FinalizedFeatures: finalized{{Name: "a", MaxVersionLevel: 4}},
	}}
	want := []Feature{{"a", 4, new(int16(5))}, {"b", 0, new(int16(0))}}
	if got := featuresOf(answers, true); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v", got)
	}
	if got := featuresOf(answers, false); got[0].Supported != nil {
		t.Errorf("without the answer of a node, level %d counts as supported", *got[0].Supported)
	}
}
