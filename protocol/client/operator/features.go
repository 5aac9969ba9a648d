package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/kafkaerr"
)

// Feature is a feature of a cluster with its levels (KIP-584).
type Feature struct {
	Name  string `json:"name"`
	Level int16  `json:"level"`
	// Supported is the highest level that all nodes support. It is nil if a node has not answered.
	Supported *int16 `json:"supported"`
}

// Features returns the features of the cluster by name, and the nodes that have not answered.
func (c *Cluster) Features(ctx context.Context) (features []Feature, silent []int32, err error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{} // nil would ask for all
	metadata, err := kafkaerr.ConfirmedMetadata(ctx, c.Client, req)
	if err != nil {
		return nil, nil, fmt.Errorf("read metadata: %w", err)
	}
	nodes, err := listNodes(ctx, c.Client, metadata)
	if err != nil {
		return nil, nil, err
	}
	answers := make([]*kmsg.ApiVersionsResponse, len(nodes))
	var asking sync.WaitGroup
	for i, n := range nodes {
		if !n.Down() {
			asking.Go(func() { answers[i] = c.versionsOf(ctx, n.ID) })
		}
	}
	asking.Wait()
	for i, n := range nodes {
		if answers[i] == nil {
			silent = append(silent, n.ID)
		}
	}
	answers = slices.DeleteFunc(answers, func(a *kmsg.ApiVersionsResponse) bool { return a == nil })
	if len(answers) == 0 {
		return nil, silent, errors.New("ask for the features: no node answers")
	}
	return featuresOf(answers, len(silent) == 0), silent, nil
}

// versionsOf returns nil if the node does not answer.
func (c *Cluster) versionsOf(ctx context.Context, node int32) *kmsg.ApiVersionsResponse {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "balsa", "1"
	if resp, err := req.RequestWith(ctx, c.Broker(node)); err == nil && resp.ErrorCode == 0 {
		return resp
	}
	return nil
}

// featuresOf combines the answers of nodes. The levels are those of the node with the latest metadata.
func featuresOf(answers []*kmsg.ApiVersionsResponse, complete bool) (features []Feature) {
	supported, levels := map[string][]int16{}, map[string]int16{}
	for _, a := range answers {
		for _, f := range a.SupportedFeatures {
			supported[f.Name] = append(supported[f.Name], f.MaxVersion)
		}
	}
	latest := slices.MaxFunc(answers, func(a, b *kmsg.ApiVersionsResponse) int {
		return cmp.Compare(a.FinalizedFeaturesEpoch, b.FinalizedFeaturesEpoch)
	})
	for _, f := range latest.FinalizedFeatures {
		levels[f.Name] = f.MaxVersionLevel
	}
	for _, name := range slices.Sorted(maps.Keys(supported)) {
		f := Feature{Name: name, Level: levels[name]}
		switch {
		case !complete:
		case len(supported[name]) < len(answers): // a node does not know the feature
			f.Supported = new(int16(0))
		default:
			f.Supported = new(slices.Min(supported[name]))
		}
		features = append(features, f)
	}
	return features
}

// RaiseFeature raises the level of a feature. The controller refuses unless all nodes support the level.
func (c *Cluster) RaiseFeature(ctx context.Context, name string, level int16) error {
	update := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
	update.Feature, update.MaxVersionLevel, update.UpgradeType = name, level, 1 // an upgrade
	req := kmsg.NewPtrUpdateFeaturesRequest()
	req.TimeoutMillis, req.FeatureUpdates = c.timeoutMillis(), append(req.FeatureUpdates, update)
	resp, err := req.RequestWith(ctx, c.Client)
	if err == nil {
		err = kafkaerr.FromCode(resp.ErrorCode, resp.ErrorMessage)
	}
	if err == nil && len(resp.Results) > 0 {
		err = kafkaerr.FromCode(resp.Results[0].ErrorCode, resp.Results[0].ErrorMessage)
	}
	if err != nil {
		return fmt.Errorf("raise %s to level %d: %w", name, level, err)
	}
	return nil
}
