package main

import (
	"slices"
	"strings"
)

// Kafka's tools name their subject by a flag, and some name their action by one. Flags that differ
// only in their names are aliases in the commands.

// kafkaActions returns the flags that are subcommands here.
func kafkaActions() map[string][]string {
	return map[string][]string{
		"topic": {"--create", "--list", "--describe", "--alter", "--delete"},
		"group": {"--list", "--describe", "--reset-offsets", "--delete"},
	}
}

// kafkaSubject returns the flag that stands for the first argument of a command, and the number of
// words in the command's name.
func kafkaSubject(command string) (flag string, words int) {
	switch command {
	case "produce", "consume":
		return "--topic", 1
	case "topic":
		return "--topic", 2
	case "group":
		return "--group", 2
	}
	return "", 0
}

// fromKafka rewrites a command line in the style of Kafka's tools: `topic --create --topic orders`
// becomes `topic create orders`. Words after `--` stay.
func fromKafka(args []string) []string {
	subject, words := kafkaSubject(args[0])
	if subject == "" || len(args) < 2 {
		return args
	}
	end := len(args)
	if i := slices.Index(args, "--"); i >= 0 {
		end = i
	}
	head, rest := slices.Clone(args[:end]), args[end:]
	isAction := func(arg string) bool { return slices.Contains(kafkaActions()[args[0]], arg) }
	if i := slices.IndexFunc(head, isAction); i > 0 && strings.HasPrefix(head[1], "-") {
		action := strings.TrimPrefix(head[i], "--")
		head = slices.Insert(slices.Delete(head, i, i+1), 1, action)
	}
	words = min(words, len(head))
	var names, others []string
	for i := words; i < len(head); i++ {
		name, attached := strings.CutPrefix(head[i], subject+"=")
		switch {
		case attached:
			names = append(names, name)
		case head[i] == subject && i+1 < len(head):
			i++
			names = append(names, head[i])
		default:
			others = append(others, head[i])
		}
	}
	return slices.Concat(head[:words], names, others, rest)
}
