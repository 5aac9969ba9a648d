package parts

import "github.com/twmb/franz-go/pkg/kmsg"

// RaiseFeature returns the request with which a broker raises a feature to a level.
func RaiseFeature(feature string, level int16) *kmsg.UpdateFeaturesRequest {
	update := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
	update.Feature, update.MaxVersionLevel, update.UpgradeType = feature, level, 1
	req := kmsg.NewPtrUpdateFeaturesRequest()
	req.Version, req.FeatureUpdates = 1, append(req.FeatureUpdates, update)
	return req
}
