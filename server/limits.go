package server

import (
	"log/slog"
	"math"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/memory"
	"balsa/protocol/rules/bounds"
	"balsa/server/kafka/network"
	"balsa/server/metadata"
)

// LeveledHandler is a slog.Handler whose level can change while the broker runs. Kafka's clients
// change it with the configs of BROKER_LOGGER.
type LeveledHandler interface {
	slog.Handler
	LogLevel() *slog.LevelVar
}

// logLevel returns the level of the broker's log, or nil if it cannot be changed.
func (s *Server) logLevel() *slog.LevelVar {
	if h, ok := s.logger.Handler().(LeveledHandler); ok {
		return h.LogLevel()
	}
	return nil
}

// newBounds returns the guard of the limits on what users store and hold.
func (s *Server) newBounds() *bounds.Guard {
	c := bounds.Config{Percent: s.config.LimitsPercent, Memory: memory.Limit(), Now: time.Now, Logger: s.logger}
	if s.config.Authorize {
		c.UserOf = func(r bounds.Resource, name string) string {
			return s.machine.Image().ACLs.UserOf(kmsg.ACLResourceType(r), name)
		}
	}
	return bounds.New(c)
}

// connectionLimits returns the current limits of the connections of Kafka clients. The connections
// of SQS clients are counted apart, with the same limits.
func (s *Server) connectionLimits() network.ConnectionLimits {
	image := s.machine.Image()
	number := func(name string, otherwise int) int {
		// An invalid value was refused when it was set.
		if n, err := strconv.Atoi(s.resolver.BrokerValue(image, name)); err == nil {
			return n
		}
		return otherwise
	}
	descriptors := s.frontEnds.descriptors.Clients - s.registryConnections()
	if s.config.SQSListen != "" {
		descriptors /= 2
	}
	limits := network.ConnectionLimits{
		All:       min(number(metadata.ConfigMaxConnections, s.config.MaxConnections), descriptors),
		PerIP:     number(metadata.ConfigMaxConnectionsPerIP, s.config.MaxConnectionsPerIP),
		PerSecond: math.Inf(1),
		Overrides: s.resolver.ConnectionOverrides(image),
	}
	if rate := number(metadata.ConfigMaxConnectionRate, math.MaxInt32); rate < math.MaxInt32 {
		limits.PerSecond = float64(rate)
	}
	return limits
}

func (s *Server) maxConnections() int { return s.connectionLimits().All }
