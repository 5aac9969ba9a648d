package server

import (
	"log/slog"

	"balsa/internal/human"
	"balsa/internal/memory"
	"balsa/server/config"
	"balsa/server/metadata"
)

// fitToMemory lowers the sizes of c that have their defaults to their parts of limit, in bytes. It keeps
// other values, and warns of one that takes over half of the memory.
func fitToMemory(c *config.Config, limit int64, logger *slog.Logger) {
	defaults := config.Default()
	var fitted []any
	fit := func(name string, value, byDefault, size int64) int64 {
		if value == byDefault && size < value {
			fitted = append(fitted, name, human.Bytes(size))
			return size
		}
		if limit > 0 && value > limit/2 {
			logger.Warn("a setting is too large for this node's memory, so the node may be killed under load",
				"setting", name, "value", human.Bytes(value), "memory", human.Bytes(limit),
				"remedy", "remove the setting, or give the node more memory")
		}
		return value
	}
	// A request must hold the largest message, and the requests' memory the largest request.
	c.MaxRequestBytes = int32(fit("max-request-bytes", int64(c.MaxRequestBytes), int64(defaults.MaxRequestBytes),
		max(memory.LargestRequest.Of(limit), int64(c.MaxMessageBytes)+requestOverhead)))
	c.QueuedMaxBytes = fit("queued-max-bytes", c.QueuedMaxBytes, defaults.QueuedMaxBytes,
		max(memory.Requests.Of(limit), int64(c.MaxRequestBytes)))
	c.CleanerBuffer = fit("log-cleaner-dedupe-buffer", c.CleanerBuffer, defaults.CleanerBuffer,
		max(memory.Compaction.Of(limit), int64(c.CleanerThreads)*metadata.MinCleanerBuffer))
	if len(fitted) > 0 {
		logger.Info("fitted the buffers to this node's memory", append(fitted, "memory", human.Bytes(limit))...)
	}
}

// requestOverhead is room for the fields of a request around its batch, in bytes.
const requestOverhead = 1 << 20
