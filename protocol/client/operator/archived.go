package operator

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// ArchiveError means that a read needs the archive, and the partition's leader does not get the
// records from there. Kafka's answers have no room for the cause, but Health has it.
type ArchiveError struct{ Partition Partition }

func (e *ArchiveError) Error() string {
	return fmt.Sprintf("the old records of partition %s/%d are in the archive, which fails or is slow", e.Partition.Topic, e.Partition.Number)
}

// HasArchive says whether the cluster has ever used an archive. It needs no rights.
func (c *Cluster) HasArchive(ctx context.Context) (bool, error) {
	return c.hasLevel(ctx, "archive.version", 1)
}

func (c *Cluster) hasLevel(ctx context.Context, feature string, level int16) (bool, error) {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "balsa-cli", "1" // Kafka refuses empty ones
	resp, err := req.RequestWith(ctx, c.Client)
	if err != nil {
		return false, fmt.Errorf("read the cluster's features: %w", err)
	}
	return slices.ContainsFunc(resp.FinalizedFeatures, func(f kmsg.ApiVersionsResponseFinalizedFeature) bool {
		return f.Name == feature && f.MaxVersionLevel >= level
	}), nil
}

// LocalStarts returns the first offset on the leader's disk, in each partition of topics (KIP-405).
// A partition whose leader does not tell it is missing.
func (c *Cluster) LocalStarts(ctx context.Context, topics ...Topic) map[Partition]int64 {
	starts, _ := c.offsets(ctx, Uncommitted, atLocalStart, topics) // after an error all are missing
	return starts
}

// Archived returns the offsets that the leaders must read from the archive. A partition without
// such offsets is missing, and so is one whose leader does not tell them.
func (c *Cluster) Archived(ctx context.Context, topics ...Topic) Extents {
	local := c.LocalStarts(ctx, topics...)
	if maps.DeleteFunc(local, func(_ Partition, offset int64) bool { return offset <= 0 }); len(local) == 0 {
		return nil
	}
	// The starts come second, so records that retention deletes meanwhile do not look archived.
	starts, _ := c.offsets(ctx, Uncommitted, atStart, topics)
	archived := Extents{}
	for p, start := range starts {
		if start < local[p] {
			archived[p] = Extent{start, local[p]}
		}
	}
	return archived
}
