package metadata

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The upgrade types of UpdateFeatures (KIP-778).
const (
	upgradeFeature    = 1
	downgradeSafely   = 2 // only if it loses no metadata
	downgradeUnsafely = 3
)

// updateFeatures answers UpdateFeatures. It applies all updates or none.
func (d *Decider) updateFeatures(img *Image, req *kmsg.UpdateFeaturesRequest) Decision {
	resp := req.ResponseKind().(*kmsg.UpdateFeaturesResponse)
	var records []Record
	for _, u := range requestedFeatures(req) {
		if f := d.checkFeature(img, u); f != nil {
			resp.ErrorCode = f.kerr.Code
			resp.ErrorMessage = kmsg.StringPtr("The update failed for all features since the following feature had an error: " + f.message)
			resp.Results = nil
			return Decision{Response: resp}
		}
		if img.Feature(u.Feature) != u.MaxVersionLevel {
			records = append(records, FeatureSet{Name: u.Feature, Level: u.MaxVersionLevel})
		}
		r := kmsg.NewUpdateFeaturesResponseResult()
		r.Feature, r.ErrorMessage = u.Feature, kmsg.StringPtr("NONE") // as in Kafka
		resp.Results = append(resp.Results, r)
	}
	if req.ValidateOnly {
		records = nil
	}
	return Decision{Records: records, Response: resp}
}

// requestedFeatures returns the updates of a request, with the upgrade type that version 0
// expresses in another way. As in Kafka, the last update of a feature counts.
func requestedFeatures(req *kmsg.UpdateFeaturesRequest) []kmsg.UpdateFeaturesRequestFeatureUpdate {
	updates := make([]kmsg.UpdateFeaturesRequestFeatureUpdate, 0, len(req.FeatureUpdates))
	at := make(map[string]int, len(req.FeatureUpdates))
	for _, u := range req.FeatureUpdates {
		if req.Version == 0 {
			u.UpgradeType = upgradeFeature
			if u.AllowDowngrade {
				u.UpgradeType = downgradeSafely
			}
		}
		if i, twice := at[u.Feature]; twice {
			updates[i] = u
			continue
		}
		at[u.Feature] = len(updates)
		updates = append(updates, u)
	}
	return updates
}

// checkFeature returns an error, in Kafka's words, if the level of a feature cannot be changed as
// requested.
func (d *Decider) checkFeature(img *Image, u kmsg.UpdateFeaturesRequestFeatureUpdate) *failure {
	refuse := func(format string, args ...any) *failure {
		return failf(kerr.InvalidUpdateVersion, "Invalid update version %d for feature %s. "+format,
			append([]any{u.MaxVersionLevel, u.Feature}, args...)...)
	}
	if u.UpgradeType < upgradeFeature || u.UpgradeType > downgradeUnsafely {
		return refuse("The controller does not support the given upgrade type.")
	}
	if u.MaxVersionLevel < 0 {
		return refuse("A feature version cannot be less than 0.")
	}
	if reason := Unsupported(SupportedFeatures(), u.Feature, u.MaxVersionLevel); reason != "" {
		return refuse("Local controller %d %s", d.Config.NodeID, reason)
	}
	current := img.Feature(u.Feature)
	if u.Feature == FeatureRelease && u.MaxVersionLevel != current {
		return refuse("It rises by itself once all nodes run this release without the setting hold-upgrade.")
	}
	if u.MaxVersionLevel >= current {
		return nil
	}
	switch {
	case slices.ContainsFunc(floor, func(f FeatureSet) bool { return f.Name == u.Feature }):
		return refuse("This release needs it in every cluster.")
	case u.Feature == FeatureArchive:
		return refuse("The cluster's partitions may have archived segments, which brokers without this feature cannot find.")
	case u.UpgradeType == upgradeFeature:
		return refuse("Can't downgrade the version of this feature without setting the upgrade type to either safe or unsafe downgrade.")
	case u.Feature == FeatureMetadata && u.UpgradeType == downgradeSafely:
		return failf(kerr.InvalidUpdateVersion, "Unsupported metadata.version downgrade from %d to %d. "+
			"Refusing to perform the requested downgrade because it might delete metadata information.", current, u.MaxVersionLevel)
	case u.Feature == FeatureMetadata:
		return failf(kerr.InvalidUpdateVersion, "Unsupported metadata.version downgrade from %d to %d. "+
			"Unsafe metadata downgrade is not supported in this version.", current, u.MaxVersionLevel)
	}
	return nil
}
