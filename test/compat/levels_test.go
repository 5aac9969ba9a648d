//go:build compat

package compat

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"balsa/protocol/client/operator"
	"balsa/server/metadata"
	"balsa/test/harness"
)

// hold is the flag that keeps a way back. The last release does not know it.
const hold = "--hold-upgrade"

// setHold adds the flag to a node's next start, or removes it.
func setHold(node *harness.Node, held bool) {
	node.Argv = slices.DeleteFunc(slices.Clone(node.Argv), func(arg string) bool { return arg == hold })
	if held {
		node.Argv = append(node.Argv, hold)
	}
}

// levels returns the features of the cluster, as the command of a version shows them.
func (u *upgrade) levels(balsa func(...string) string) (features []operator.Feature) {
	u.Helper()
	u.Must(json.Unmarshal([]byte(balsa("cluster", "features", "-o", "json")), &features))
	return features
}

// awaitLevels waits until the cluster has raised its features by itself to those of a new cluster. A
// held cluster must lack the level of this version.
func (u *upgrade) awaitLevels(held bool) {
	u.Helper()
	u.Eventually("the feature levels rise", timeout, func(context.Context) error {
		has := map[string]int16{}
		for _, f := range u.levels(u.new) {
			has[f.Name] = f.Level
		}
		if held && has[metadata.FeatureRelease] > 0 {
			u.Fatalf("%s has risen despite %s", metadata.FeatureRelease, hold)
		}
		for _, f := range metadata.SupportedFeatures() {
			if has[f.Name] < f.Default && (!held || f.Name != metadata.FeatureRelease) {
				return fmt.Errorf("%s is %d, want %d", f.Name, has[f.Name], f.Default)
			}
		}
		return nil
	})
}
