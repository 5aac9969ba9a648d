package handler

import (
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Kafka's loggers are config resources of type BROKER_LOGGER (KIP-412). Their levels can be read
// and set on each broker, and last until it restarts. Here each broker has one logger, root.

// rootLogger is the name of the only logger.
const rootLogger = "root"

// Levels that Kafka has and slog has not.
const (
	levelTrace = slog.LevelDebug - 4
	levelFatal = slog.LevelError + 4
)

// levelOf returns the level with Kafka's name.
func levelOf(name string) (slog.Level, bool) {
	switch name {
	case "TRACE":
		return levelTrace, true
	case "DEBUG":
		return slog.LevelDebug, true
	case "INFO":
		return slog.LevelInfo, true
	case "WARN":
		return slog.LevelWarn, true
	case "ERROR":
		return slog.LevelError, true
	case "FATAL":
		return levelFatal, true
	}
	return 0, false
}

// levelName returns Kafka's name for a level.
func levelName(l slog.Level) string {
	for _, name := range []string{"TRACE", "DEBUG", "INFO", "WARN", "ERROR"} {
		if level, _ := levelOf(name); l <= level {
			return name
		}
	}
	return "FATAL"
}

// describeLoggers answers one BROKER_LOGGER resource of DescribeConfigs.
func (b *Broker) describeLoggers(asked *kmsg.DescribeConfigsRequestResource) kmsg.DescribeConfigsResponseResource {
	answer := kmsg.NewDescribeConfigsResponseResource()
	answer.ResourceType, answer.ResourceName = asked.ResourceType, asked.ResourceName
	if asked.ResourceName != strconv.Itoa(int(b.Node)) {
		answer.ErrorCode = kerr.InvalidRequest.Code
		answer.ErrorMessage = kmsg.StringPtr(fmt.Sprintf("Unexpected broker id, expected %d but received %s", b.Node, asked.ResourceName))
		return answer
	}
	answer.ErrorMessage = kmsg.StringPtr("")
	if b.LogLevel != nil && (len(asked.ConfigNames) == 0 || slices.Contains(asked.ConfigNames, rootLogger)) {
		c := kmsg.NewDescribeConfigsResponseResourceConfig()
		c.Name, c.Value = rootLogger, kmsg.StringPtr(levelName(b.LogLevel.Level()))
		c.Source = kmsg.ConfigSourceDynamicBrokerLoggerConfig
		answer.Configs = append(answer.Configs, c)
	}
	return answer
}

// alterLoggers applies one BROKER_LOGGER resource of IncrementalAlterConfigs, all of its changes or
// none.
func (b *Broker) alterLoggers(asked *kmsg.IncrementalAlterConfigsRequestResource, validate bool) error {
	if asked.ResourceName != strconv.Itoa(int(b.Node)) {
		return kafkaErrorf(kerr.InvalidRequest, "Unexpected node id. Expected %d, but received %s", b.Node, asked.ResourceName)
	}
	var level *slog.Level
	for _, c := range asked.Configs {
		l, err := b.checkLogger(c)
		if err != nil {
			return err
		}
		level = &l
	}
	if level != nil && !validate {
		b.LogLevel.Set(*level)
	}
	return nil
}

// checkLogger returns the new level for a logger, or an error with Kafka's message.
func (b *Broker) checkLogger(c kmsg.IncrementalAlterConfigsRequestResourceConfig) (slog.Level, error) {
	known := c.Name == rootLogger && b.LogLevel != nil
	switch c.Op {
	case kmsg.IncrementalAlterConfigOpSet:
		value := ""
		if c.Value != nil {
			value = strings.TrimSpace(*c.Value)
		}
		level, ok := levelOf(value)
		switch {
		case !known:
			return 0, kafkaErrorf(kerr.InvalidConfig, "Logger %s does not exist!", c.Name)
		case !ok:
			return 0, kafkaErrorf(kerr.InvalidConfig, "Cannot set the log level of %s to %s as it is not a supported log level. "+
				"Valid log levels are DEBUG, ERROR, FATAL, INFO, TRACE, WARN", c.Name, value)
		}
		return level, nil
	case kmsg.IncrementalAlterConfigOpDelete:
		if !known {
			return 0, kafkaErrorf(kerr.InvalidConfig, "Logger %s does not exist!", c.Name)
		}
		return 0, kafkaErrorf(kerr.InvalidRequest, "Removing the log level of the %s logger is not allowed", rootLogger)
	}
	return 0, kafkaErrorf(kerr.InvalidRequest, "%s operation is not allowed for the BROKER_LOGGER resource", c.Op)
}
