package config

import (
	"time"

	"balsa/server/platform/store"
)

// Archive configures the store outside the cluster that gets old segments and the backup. All nodes
// of a cluster need the same archive, key and backup settings.
type Archive struct {
	ArchiveLocation    string        `yaml:"archive" help:"Where old segments and the backup go: s3://bucket/prefix, or a folder that all nodes share. Credentials are found as the AWS tools find them."`
	ArchiveEndpoint    string        `yaml:"archive-endpoint" help:"URL of a store other than Amazon S3, such as https://minio.example.com:9000."`
	ArchiveRegion      string        `yaml:"archive-region" help:"The bucket's region. Without it, AWS_REGION counts."`
	ArchivePathStyle   bool          `yaml:"archive-path-style" help:"Names the bucket in the path of requests instead of the host name, as many stores other than Amazon S3 need it."`
	ArchiveKeyFile     string        `yaml:"archive-key-file" help:"A file from age-keygen. Every object of the archive is encrypted with its key. Without that key nothing can be read or restored."`
	ArchiveAfter       time.Duration `yaml:"archive-after" help:"Makes all topics tiered, except compacted ones and queues: records of this age leave the disks, and are read from the archive. 0: only topics with remote.storage.enable are tiered."`
	ArchiveCacheBytes  int64         `yaml:"archive-cache-bytes" unit:"bytes" help:"The most space in the data directory for records that were read from the archive. They take at most half of the free space."`
	ArchiveDeleteDelay time.Duration `yaml:"archive-delete-delay" help:"How long the archive keeps the segments of a deleted topic if there is no backup."`
	Backup             bool          `yaml:"backup" help:"Keeps a continuous backup of the whole cluster in the archive. It is at most 10 s behind while the store keeps up and all partitions have leaders."`
	BackupRetention    time.Duration `yaml:"backup-retention" help:"How far back a restore can go."`
}

func defaultArchive() Archive {
	return Archive{ArchiveCacheBytes: 512 << 20, ArchiveDeleteDelay: time.Hour, BackupRetention: 7 * 24 * time.Hour}
}

// The least values of archive-cache-bytes and backup-retention.
const (
	leastArchiveCache    = 4 << 20
	leastBackupRetention = time.Minute
)

func (a *Archive) validate(v *validation) {
	// A node declares these to its cluster, even if it has no archive or no backup itself.
	v.check(a.ArchiveDeleteDelay >= 0, "archive-delete-delay: %v: must not be negative", a.ArchiveDeleteDelay)
	v.check(a.BackupRetention >= leastBackupRetention || a.BackupRetention == 0 && !a.Backup,
		"backup-retention: %v: must be at least %v", a.BackupRetention, leastBackupRetention)
	if a.ArchiveLocation == "" {
		for _, s := range []struct {
			name string
			set  bool
		}{
			{"archive-endpoint", a.ArchiveEndpoint != ""},
			{"archive-key-file", a.ArchiveKeyFile != ""},
			{"archive-after", a.ArchiveAfter != 0},
			{"backup", a.Backup},
		} {
			v.check(!s.set, "%s: needs the setting archive, such as s3://bucket/prefix or a folder", s.name)
		}
		return
	}
	err := store.CheckLocation(a.ArchiveLocation)
	v.check(err == nil, "archive: %v", err)
	v.check(a.ArchiveAfter == 0 || a.ArchiveAfter >= time.Millisecond, "archive-after: %v: must be at least 1ms, or 0", a.ArchiveAfter)
	v.atLeast("archive-cache-bytes", a.ArchiveCacheBytes, leastArchiveCache)
}
