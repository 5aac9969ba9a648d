package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"
	"github.com/twmb/franz-go/pkg/kadm"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/safetext"
	"balsa/protocol/queue"
	"balsa/protocol/rules/routing"
)

// completeCmd prints the words that can stand at the end of a command line, each with its help
// after a tab.
type completeCmd struct {
	Words []string `arg:"" optional:"" unbounded:"" help:"The words after balsa, up to the cursor; the last may be empty or incomplete."`
}

// completionTimeout limits the time for reading names from a broker after the tab key.
const completionTimeout = time.Second

// Run prints the words. It ignores errors, because a message would end up in the middle of the
// command line.
func (c *completeCmd) Run(ctx context.Context, std *cli.Streams, running *kong.Context) error {
	if len(c.Words) == 0 {
		return nil
	}
	if c.Words[0] == "help" && len(c.Words) > 1 { // explains the command that follows
		c.Words = c.Words[1:]
	}
	last := len(c.Words) - 1
	typed := c.Words[last]
	line := readLine(running.Model.Node, c.Words[:last])
	for _, word := range line.next(ctx, typed) {
		switch {
		case !strings.HasPrefix(word.text, typed):
		case !safetext.Plain(word.text): // it would steer the terminal, or become several words
		case word.help == "":
			fmt.Fprintln(std.Out, word.text)
		default:
			fmt.Fprintf(cli.Verbatim(std.Out), "%s\t%s\n", word.text, firstLine(word.help))
		}
	}
	return nil
}

func firstLine(text string) string {
	line, _, _ := strings.Cut(text, "\n")
	return line
}

// commandLine is the meaning of the words before the cursor.
type commandLine struct {
	command   *kong.Node
	arguments int               // positional
	flag      *kong.Value       // whose value comes next, or nil
	given     map[string]string // values of flags, by name
}

// readLine goes through the words as the parser would, but skips words that it does not understand.
func readLine(root *kong.Node, words []string) commandLine {
	line := commandLine{command: root, given: map[string]string{}}
	for _, word := range words {
		switch {
		case line.flag != nil:
			line.given[line.flag.Name] = word
			line.flag = nil
		case strings.HasPrefix(word, "-") && word != "-":
			name, value, attached := strings.Cut(word, "=")
			flag := line.findFlag(name)
			if flag == nil {
				continue
			}
			if flag.IsBool() {
				line.given[flag.Name] = "true"
				continue
			}
			if !attached {
				line.flag = flag.Value
			} else {
				line.given[flag.Name] = value
			}
		default:
			i := slices.IndexFunc(line.command.Children, func(child *kong.Node) bool {
				return child.Name == word || slices.Contains(child.Aliases, word)
			})
			if i >= 0 {
				line.command = line.command.Children[i]
			} else {
				line.arguments++
			}
		}
	}
	return line
}

func (l *commandLine) findFlag(name string) *kong.Flag {
	for _, group := range l.command.AllFlags(false) {
		for _, flag := range group {
			if name == "--"+flag.Name || name == "-"+string(flag.Short) {
				return flag
			}
		}
	}
	return nil
}

// candidate is a word that can come next.
type candidate struct{ text, help string }

func (l *commandLine) next(ctx context.Context, typed string) []candidate {
	var words []candidate
	switch {
	case l.flag != nil:
		words = l.values(ctx, l.flag, "")
	case strings.HasPrefix(typed, "-") && strings.Contains(typed, "="):
		name, _, _ := strings.Cut(typed, "=")
		if flag := l.findFlag(name); flag != nil {
			words = l.values(ctx, flag.Value, name+"=")
		}
	case strings.HasPrefix(typed, "-"):
		for _, group := range l.command.AllFlags(true) {
			for _, flag := range group {
				words = append(words, candidate{"--" + flag.Name, flag.Help})
			}
		}
	case len(l.command.Children) > 0:
		for _, child := range l.command.Children {
			if !child.Hidden {
				words = append(words, candidate{child.Name, child.Help})
			}
		}
	default:
		words = l.names(ctx)
	}
	return words
}

// values returns the possible values of a flag, each behind the prefix: those of its list, or names
// that exist.
func (l *commandLine) values(ctx context.Context, flag *kong.Value, prefix string) []candidate {
	var names []string
	switch {
	case flag.Enum != "":
		names = strings.Split(flag.Enum, ",")
	case flag.Name == "as":
		names = l.ask(ctx, "user")
	case slices.Contains([]string{"topic", "group", "user", "profile", "queue", "exchange"}, flag.Name):
		names = l.ask(ctx, flag.Name)
	}
	var words []candidate
	for _, value := range names {
		if value != "" && (prefix != "" || flag.Enum != "" || !strings.HasPrefix(value, "-")) {
			words = append(words, candidate{prefix + value, ""})
		}
	}
	return words
}

// names returns the possible values of an argument: those of its list, or names that exist.
func (l *commandLine) names(ctx context.Context) []candidate {
	last := len(l.command.Positional) - 1
	if last < 0 || l.arguments > last && !l.command.Positional[last].IsCumulative() {
		return nil
	}
	argument := l.command.Positional[min(l.arguments, last)]
	var names []string
	switch {
	case argument.Enum != "":
		names = strings.Split(argument.Enum, ",")
	case l.command.Name == "create" || !slices.Contains([]string{"topic", "group", "user", "profile", "name"}, argument.Name):
		return nil
	default:
		names = l.ask(ctx, l.command.Parent.Name)
	}
	var words []candidate
	for _, name := range names {
		if !strings.HasPrefix(name, "-") { // the command would take it for a flag
			words = append(words, candidate{name, ""})
		}
	}
	return words
}

// connection returns the connection that the command would make.
func (l *commandLine) connection() connect.Connection {
	value := func(flag, variable string) string { return cmp.Or(l.given[flag], os.Getenv(variable)) }
	c := connect.Connection{Timeout: completionTimeout, Credentials: connect.Credentials{
		Profile: value("profile", "BALSA_PROFILE"), As: value("as", "BALSA_USER"), PasswordFile: value("password-file", "BALSA_PASSWORD_FILE"),
		Mechanism: value("mechanism", "BALSA_MECHANISM"), TLS: l.given["tls"] != "", CAFile: value("ca-file", "BALSA_CA_FILE"),
		CertFile: value("cert-file", "BALSA_CERT_FILE"), KeyFile: value("key-file", "BALSA_KEY_FILE"),
		AskPassword: func(string) (string, error) {
			return "", errors.New("nobody is asked for a password after the tab key")
		},
	}}
	if brokers := value("brokers", "BALSA_BROKERS"); brokers != "" {
		c.Brokers = strings.Split(brokers, ",")
	}
	return c
}

// ask returns the names of all groups, queues, exchanges, schedules, users, profiles or topics. Which
// of them depends on the parent of the command: `balsa group`, `balsa queue` or another.
func (l *commandLine) ask(ctx context.Context, parent string) []string {
	if parent == "profile" {
		profiles, _ := connect.ListProfiles()
		var names []string
		for _, p := range profiles {
			names = append(names, p.Name)
		}
		return names
	}
	cluster := l.connection()
	client, ctx, done, err := cluster.Kafka(ctx)
	if err != nil {
		return nil
	}
	defer done()
	admin := kadm.NewClient(client)
	switch parent {
	case "group":
		listed, _ := admin.ListGroups(ctx)
		return listed.Groups()
	case "user":
		users, _ := admin.DescribeUserSCRAMs(ctx)
		return slices.Sorted(maps.Keys(users))
	case "queue":
		queues, _ := queue.New(client).Names(ctx)
		if l.given["vhost"] == "" {
			return queues
		}
		return namesIn(l.given["vhost"], slices.Values(queues), cluster.Operator(client).QueueNames(ctx, queues...).Of)
	case "exchange":
		topology, _ := routing.Describe(ctx, client.Request)
		return namesIn(l.given["vhost"], topology.Exchanges(), func(e *routing.Exchange) routing.Name { return e.Name })
	case "policy":
		topology, _ := routing.Describe(ctx, client.Request)
		return namesIn(l.given["vhost"], topology.Policies(), func(p *routing.Policy) routing.Name { return p.Name })
	case "schedule":
		schedules, _ := queue.New(client).Schedules(ctx, l.given["queue"])
		var names []string
		for _, s := range schedules {
			names = append(names, s.Name)
		}
		return slices.Compact(slices.Sorted(slices.Values(names)))
	}
	topics, _ := admin.ListTopics(ctx)
	return topics.Names()
}

// namesIn returns the names of the things in a virtual host, which may be empty for the default one.
func namesIn[T any](vhost string, things iter.Seq[T], nameOf func(T) routing.Name) (names []string) {
	for thing := range things {
		if n := nameOf(thing); n.VHost == cmp.Or(vhost, routing.DefaultVHost) {
			names = append(names, n.Name)
		}
	}
	return names
}
