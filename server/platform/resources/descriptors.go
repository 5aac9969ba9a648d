package resources

import (
	"log/slog"
	"math"
)

// Descriptors divides the file descriptors of the process, so that clients cannot use up those of
// the partitions, nor the other way round.
type Descriptors struct {
	Clients  int // connections of Kafka clients
	Segments int // segment files that stay open; see log.OpenFiles
	Journal  int // files of the journal: half of the descriptors for other uses
}

const (
	// An eighth of all descriptors, within these bounds, is for other uses: connections to other
	// nodes, the metadata, and files that are open briefly, such as checkpoints and directories.
	minOtherDescriptors = 32
	maxOtherDescriptors = 1024
	// minSharedDescriptors is the least that clients and segments get each.
	minSharedDescriptors = 16
)

// DivideDescriptors divides a limit of open files.
func DivideDescriptors(limit uint64) Descriptors {
	all := int(min(limit, math.MaxInt32)) // unlimited is the largest uint64
	others := min(max(all/8, minOtherDescriptors), maxOtherDescriptors)
	half := max((all-others)/2, minSharedDescriptors)
	return Descriptors{Clients: half, Segments: half, Journal: others / 2}
}

// Warn logs a warning if the limit allows far fewer connections than max-connections. Most clusters
// need much fewer than half of that.
func (d Descriptors) Warn(limit uint64, maxConnections int, logger *slog.Logger) {
	if d.Clients < maxConnections/2 {
		logger.Warn("the limit of open files allows fewer connections than max-connections: raise it (ulimit -n, LimitNOFILE of systemd)",
			"limit", limit, "connections", d.Clients, "max-connections", maxConnections, "open segment files", d.Segments)
	}
}
