package commands

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/cmd/balsa/internal/daemon"
	"balsa/cmd/balsa/internal/queuecmd"
	"balsa/protocol/queue"
	"balsa/server"
	"balsa/server/config"
)

// initialConfig has the topics, queues and schedules of the configuration.
type initialConfig struct {
	server.Initial
	lines map[string][]string // the entries of each section, as on the command line
	// scheduleEntries has the entry of each of Schedules.
	scheduleEntries []daemon.Entry
	notes           []string // about options without an effect
}

// mergeInitial returns the topics and queues of the configuration. The error names the place of the
// first mistake and its remedy. Nothing is created yet.
func mergeInitial(fromFile map[string]daemon.GivenValue, environ []string, cfg config.Config) (*initialConfig, error) {
	fromEnvironment, _, err := daemon.EnvironmentValues(environ)
	if err != nil {
		return nil, err
	}
	initial := &initialConfig{lines: map[string][]string{}}
	checks := initialChecks{server.NewRehearsal(cfg), initial, map[string]string{}}
	for _, section := range daemon.Sections() {
		source, ok := fromEnvironment[section]
		if !ok {
			source = fromFile[section]
		}
		entries, _ := source.Value.([]daemon.Entry)
		for _, entry := range entries {
			add := checks.addQueue
			switch section {
			case daemon.TopicsSection:
				add = checks.addTopics
			case daemon.SchedulesSection:
				add = checks.addSchedule
			}
			if err := add(entry); err != nil {
				return nil, entryMistake(entry, section, err)
			}
			if section == daemon.SchedulesSection {
				initial.scheduleEntries = append(initial.scheduleEntries, entry)
			}
			initial.lines[section] = append(initial.lines[section], entry.Line())
		}
	}
	if err := checkInitialRights(cfg, initial); err != nil {
		return initial, err
	}
	checks.addKafkaTopics(environ, cfg)
	return initial, nil
}

// addKafkaTopics adds the topics of KAFKA_CREATE_TOPICS that no section names. A mistake is only a
// note, because Wurstmeister's image also starts with it.
func (c *initialChecks) addKafkaTopics(environ []string, cfg config.Config) {
	entries, notes := daemon.KafkaTopics(environ, &cfg)
	for _, entry := range entries {
		if _, named := c.places[entry.Words[0]]; named {
			continue
		}
		lines := map[string][]string{daemon.TopicsSection: {entry.Line()}}
		err := checkInitialRights(cfg, &initialConfig{lines: lines})
		if err == nil {
			err = c.addTopics(entry)
		}
		if err != nil {
			notes = append(notes, fmt.Sprintf("%s: topic %s: %s", entry.Place, entry.Words[0], cli.OneLine(err)))
			continue
		}
		c.initial.lines[daemon.TopicsSection] = append(c.initial.lines[daemon.TopicsSection], entry.Line())
	}
	c.initial.notes = append(c.initial.notes, notes...)
}

// checkInitialRights refuses settings with which a server may not create what it should.
func checkInitialRights(cfg config.Config, initial *initialConfig) error {
	several := len(cfg.Peers) > 1 || cfg.Join != ""
	queues := len(initial.Queues) > 0 || cfg.AMQPDefinitions != ""
	switch {
	case len(initial.lines) == 0 && cfg.AMQPDefinitions == "" || !cfg.Authorize || cfg.Secure:
	case len(cfg.SuperUsers) == 0:
		return cli.Usagef("set super-users, such as User:admin",
			"configuration: topics and queues are created by the first super user, and there is none")
	case several && queues && cfg.PeerTLSMode() != config.PeerTLSRequired:
		return cli.Usagef("set peer-tls: required, or create the queues with `balsa queue create`",
			"configuration: queues: with authorize, nodes create queues together only if they prove who they are")
	}
	return nil
}

// mistake adds the place in the configuration to the error of a server whose schedule has no queue.
// It returns nil for other errors.
func (c *initialConfig) mistake(err error) error {
	var name, problem string
	if missing, ok := errors.AsType[*queue.NotFoundError](err); ok {
		name, problem = missing.Queue, "queue "+missing.Queue+" does not exist"
	} else if other, ok := errors.AsType[*queue.NotQueueError](err); ok {
		name, problem = other.Topic, other.Error()
	}
	at := slices.IndexFunc(c.Schedules, func(s queue.Schedule) bool { return s.Queue == name })
	if at < 0 {
		return nil
	}
	hint, entry := "name an existing queue, or add this one under queues", c.scheduleEntries[at]
	var known []string
	for _, spec := range c.Queues {
		known = append(known, spec.Name)
	}
	if near := cli.Suggest(name, known); near != "" {
		hint = "did you mean " + near + "? " + hint
	}
	return cli.Usagef(hint, "configuration: schedules: %s: %s (%s)", c.Schedules[at].Name, problem,
		cmp.Or(entry.Places["queue"], entry.Place))
}

// print writes the sections in the format of the file.
func (c *initialConfig) print(w io.Writer) error {
	if len(c.lines) == 0 {
		return nil
	}
	text, err := cli.MarshalYAML(c.lines)
	if err == nil {
		_, err = w.Write(text)
	}
	return err
}

// initialChecks adds entries to initial after it has checked them.
type initialChecks struct {
	rehearsal *server.Rehearsal
	initial   *initialConfig
	places    map[string]string // of each topic, queue and schedule, by name
}

func (c *initialChecks) addTopics(entry daemon.Entry) error {
	var command topicCreateCmd
	if _, err := parseEntry(&command, entry.Words); err != nil {
		return err
	}
	configs, err := command.check()
	if err != nil {
		return err
	}
	for _, name := range command.Names {
		topic := server.Topic{Name: name, Partitions: command.Partitions, Replicas: command.Replicas, Configs: map[string]string{}}
		for config, value := range configs {
			topic.Configs[config] = *value
		}
		if err := errors.Join(c.once(name, entry), c.rehearsal.Topic(topic)); err != nil {
			return err
		}
		c.initial.Topics = append(c.initial.Topics, topic)
	}
	return nil
}

func (c *initialChecks) addQueue(entry daemon.Entry) error {
	var command queuecmd.CreateCmd
	parsed, err := parseEntry(&command, entry.Words)
	if err != nil {
		return err
	}
	for _, note := range command.ZeroNotes(parsed) {
		c.initial.notes = append(c.initial.notes, "queue "+command.Name+": "+note)
	}
	if err := errors.Join(command.Check(), c.once(command.Name, entry)); err != nil {
		return err
	}
	spec := command.Spec()
	if off := command.SwitchedOff(parsed); off.Configs[queue.ConfigRetention] != "" { // ttl: 0 lifts an earlier limit
		spec.Configs = off.Configs
	}
	err = c.rehearsal.Queue(spec)
	if refused, ok := errors.AsType[*queue.ConfigError](err); ok && command.FlagOf(refused.Config) != "" {
		return cli.Usagef("choose another value for "+command.FlagOf(refused.Config), "%w", refused.Err)
	}
	c.initial.Queues = append(c.initial.Queues, spec)
	return err
}

func (c *initialChecks) addSchedule(entry daemon.Entry) error {
	var command queuecmd.ScheduleCreateCmd
	if _, err := parseEntry(&command, entry.Words); err != nil {
		return err
	}
	s, err := command.Schedule()
	if err != nil {
		return err
	}
	c.initial.Schedules = append(c.initial.Schedules, s)
	return c.once("schedule "+s.Name+" of queue "+s.Queue, entry)
}

// once refuses a name that another entry has.
func (c *initialChecks) once(name string, entry daemon.Entry) error {
	if before, twice := c.places[name]; twice {
		return cli.Usagef("leave out one of them", "%s is named twice, first in %s", name, before)
	}
	c.places[name] = entry.Place
	return nil
}

// entryMistake adds the place to an error: the line of its option, or else of the entry.
func entryMistake(e daemon.Entry, section string, err error) error {
	command := strings.TrimSuffix(section, "s")
	hint, _ := cli.Explain(err)
	if hint == "" {
		hint = "see `balsa " + command + " create --help`"
	}
	place, about := e.Place, ""
	for option, line := range e.Places {
		if strings.Contains(strings.ReplaceAll(err.Error(), "time zone", "timezone")+hint, option) && len(option) > len(about) {
			place, about = line, option
		}
	}
	return cli.Usagef(hint, "configuration: %s: %s (%s)", section, cli.OneLine(err), place)
}

// parseEntry reads the words of an entry into a command. It refuses the flags that say how a
// command runs, such as --output.
func parseEntry(command any, words []string) (*kong.Context, error) {
	parser, err := kong.New(command, cli.Durations(), kong.Writers(io.Discard, io.Discard), kong.Exit(func(int) {}))
	if err != nil {
		return nil, fmt.Errorf("build command line: %w", err)
	}
	parsed, err := parser.Parse(words)
	if err != nil {
		return nil, err
	}
	for _, element := range parsed.Path {
		if element.Flag != nil && slices.Contains(sharedFlags(), element.Flag.Name) {
			return nil, fmt.Errorf("--%s is for the command line", element.Flag.Name)
		}
	}
	return parsed, nil
}

// shared has the flags that an entry cannot have: they say how a command runs.
type shared struct {
	connect.Connection
	connect.Registry
	cli.Format
	IfNotExists, Replace, Help bool
}

// sharedFlags returns the names of the flags in shared.
func sharedFlags() []string {
	var names []string
	for _, field := range reflect.VisibleFields(reflect.TypeFor[shared]()) {
		names = append(names, daemon.FlagName(field))
	}
	return names
}
