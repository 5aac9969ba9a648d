package server

import (
	"context"

	"balsa/server/archive/archiver"
	"balsa/server/metadata"
	"balsa/server/partition/replica"
)

// Led returns the partitions and coordinator shards that this broker leads. The simulation compares
// their catalogs with the store.
func (s *Server) Led() []replica.Leader { return s.manager.Leaders() }

// openArchive prepares the archive, if the settings name one.
func (s *Server) openArchive() (err error) {
	if err := checkArchivePlace(s.platform, &s.config); err != nil {
		return err
	}
	s.archive, err = archiver.Open(archiver.Config{
		Settings: &s.config, Platform: s.platform, Machine: s.machine, Resolver: s.resolver, Logger: s.logger,
		Joining: s.identity.Joining(), Budget: s.storage.budget,
		Replicas: s.ledReplicas,
	})
	if cache := s.archive.Cache(); cache != nil {
		s.storage.disk.SetCache(cache)
	}
	return err
}

func (s *Server) runArchive(ctx context.Context) {
	s.archive.Run(ctx, archiver.Cluster{
		Host: s.host, Metadata: s.metadata.Group, Registered: s.controller.WaitRegistered,
		RaiseFeature: func(ctx context.Context) error {
			return s.controller.Raise(ctx, metadata.FeatureSet{Name: metadata.FeatureArchive, Level: 1})
		}, Peers: s.peers, Nodes: s.nodes, MayDelete: s.mayDeleteByAge,
	})
}
