package operator

import (
	"cmp"
	"strconv"
	"strings"

	"balsa/internal/safetext"
	"balsa/protocol/queue"
)

// This file names the command that removes a difference between a topic and its wanted settings.
// The commands and the configuration file give the same advice.

// TopicRemedy returns the command that gives an existing topic the wanted value. ok is false if the
// topic would have to lose partitions, which no command does.
func TopicRemedy(topic string, d queue.Difference) (command string, ok bool) {
	have, _ := strconv.Atoi(d.Have)
	want, _ := strconv.Atoi(d.Want)
	switch {
	case d.Setting == "replicas":
		return "balsa topic reassign --replicas " + d.Want + " " + safetext.Arguments(topic), true
	case d.Setting == "partitions" && want < have:
		return "", false
	}
	var flags strings.Builder
	for _, config := range d.Configs {
		flags.WriteString(" " + safetext.Flag("--config", config))
	}
	change := cmp.Or(flags.String(), " --partitions "+d.Want)
	return "balsa topic alter" + change + " " + safetext.Arguments(topic), true
}
