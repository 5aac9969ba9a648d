package commands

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
		"acl":   {"--list", "--add", "--remove"},
		"group": {"--list", "--describe", "--reset-offsets", "--delete"},
	}
}

// kafkaSubject returns the flag that stands for the first argument of a command, and the number of
// words in the command's name. The flag is empty if there is none.
func kafkaSubject(args []string) (flag string, words int) {
	switch command := args[0] + " " + args[1]; {
	case args[0] == "produce", args[0] == "consume":
		return "--topic", 1
	case args[0] == "group":
		return "--group", 2
	case args[0] == "topic" && command != "topic import", command == "queue send", command == "queue receive":
		return "--topic", 2
	}
	return "", 0
}

// kafkaHint names balsa's way to say a flag of Kafka's tools that it does not take.
func kafkaHint(flag string) string {
	switch flag {
	case "--property", "--formatter", "--formatter-property", "--reader-property":
		return "consume prints keys with --format '%k %v\\n', and produce reads them with --key-separator"
	case "--offset":
		return "write --from offset:N, --from start or --from end"
	case "--timeout-ms":
		return "--exit ends after the last record"
	case "--all-groups":
		return "`balsa group list` shows all groups"
	case "--allow-principal", "--deny-principal", "--principal", "--operation", "--resource-pattern-type":
		return "write an ACL as in `balsa acl add --user alice --allow read,write --topic 'orders*'`"
	case "--zookeeper":
		return "name a broker with --bootstrap-server"
	}
	return ""
}

// fromKafka rewrites a command line in the style of Kafka's tools: `topic --create --topic orders`
// becomes `topic create orders`. Words after `--` stay.
func fromKafka(args []string) []string {
	end := len(args)
	if i := slices.Index(args, "--"); i >= 0 {
		end = i
	}
	if end < 2 {
		return args
	}
	head, rest := slices.Clone(args[:end]), args[end:]
	isAction := func(arg string) bool { return slices.Contains(kafkaActions()[args[0]], arg) }
	if i := slices.IndexFunc(head, isAction); i > 0 && strings.HasPrefix(head[1], "-") {
		action := strings.TrimPrefix(head[i], "--")
		head = slices.Insert(slices.Delete(head, i, i+1), 1, action)
	}
	subject, words := kafkaSubject(head)
	if subject == "" {
		return append(head, rest...)
	}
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
