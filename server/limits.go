package server

import (
	"log/slog"
	"math"
	"strconv"

	"balsa/server/cluster"
	"balsa/server/network"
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
	descriptors := s.doors.descriptors.Clients
	if s.doors.sqs != nil {
		descriptors /= 2
	}
	limits := network.ConnectionLimits{
		All:       min(number(cluster.ConfigMaxConnections, s.config.MaxConnections), descriptors),
		PerIP:     number(cluster.ConfigMaxConnectionsPerIP, s.config.MaxConnectionsPerIP),
		PerSecond: math.Inf(1),
		Overrides: s.resolver.ConnectionOverrides(image),
	}
	if rate := number(cluster.ConfigMaxConnectionRate, math.MaxInt32); rate < math.MaxInt32 {
		limits.PerSecond = float64(rate)
	}
	return limits
}
