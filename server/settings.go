package server

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"balsa/internal/human"
	"balsa/raft"
	"balsa/server/config"
	"balsa/server/metadata"
	"balsa/server/node/protection"
	"balsa/server/platform"
)

// ErrSettingsChanged means that the cluster has turned a protection such as secure on or off. Run a new Server
// with the same configuration: it follows the cluster.
var ErrSettingsChanged = protection.ErrChanged

// WithProtections returns the configuration with which a server would run, because its data directory
// remembers protections such as secure. Give New the original.
func WithProtections(p platform.Platform, c config.Config) (config.Config, error) {
	_, err := protection.Open(p.FS, &c)
	return c, err
}

// Remembers reports whether leaving out the setting with this name differs from setting its default.
func Remembers(name string) bool {
	return metadata.IsClusterSetting(name) || protection.Is(name) || protection.IsTLS(name)
}

// IsProtection reports whether the setting with this name protects a node, as secure does.
func IsProtection(name string) bool { return protection.Is(name) }

// joinsWith reports whether this node can join a cluster with these settings as it runs. Otherwise it ends Run.
func (s *Server) joinsWith(ofCluster metadata.Settings) bool {
	err := s.protections.Join(ofCluster)
	if err != nil {
		select {
		case s.stage.unfit <- err:
		default:
		}
	}
	return err == nil
}

// followSettings compares this node's settings with those of the cluster, once the node is registered.
func (s *Server) followSettings() error {
	image := s.Image()
	err := s.protections.Start(image)
	if errors.Is(err, protection.ErrChanged) || errors.Is(err, protection.ErrUndecided) {
		return err
	} else if err != nil {
		s.logger.Warn("cannot store the cluster's protections in the data directory", "err", err)
	}
	if retention := s.resolver.DefaultRetention(image); retention >= 0 && s.config.ArchiveAfter > retention {
		return fmt.Errorf("archive-after: records would be deleted after %s, before they move to the archive after "+
			"%s: raise log-retention-ms, or lower archive-after",
			human.Words(retention), human.Words(s.config.ArchiveAfter))
	}
	var inherited []any
	ofCluster := image.Settings[raft.NoNode]
	for _, key := range slices.Sorted(maps.Keys(ofCluster)) {
		if _, declared := image.Settings[s.node][key]; !declared && !metadata.IsDefault(key, ofCluster[key]) {
			inherited = append(inherited, key, ofCluster[key])
		}
	}
	if len(inherited) > 0 {
		s.logger.Info("the cluster keeps settings that this node does not set", inherited...)
	}
	for _, o := range s.resolver.Overruled(image) {
		s.logger.Warn("a setting takes effect only when all nodes have it",
			"setting", o.Setting, "value", o.Own, "in-effect", o.Cluster, "missing-at-nodes", o.Others)
	}
	return nil
}
