package daemon

import (
	"fmt"
	"net"
	"reflect"
	"slices"
	"strings"

	"balsa/cmd/balsa/internal/cli"
	"balsa/server"
	"balsa/server/config"
	"balsa/server/metadata"
)

// source has the settings that one place gives, by their names.
type source = map[string]GivenValue

// Sources has the settings of all places. Flags override BALSA_ variables, which override the variables
// of Kafka's image, which override the YAML file. A misspelt name is an error in every source, because an
// ignored setting may be noticed only when it is too late.
type Sources struct {
	ranked []source // the weakest first

	ignored    []string // variables that are no settings
	fromKafka  []string // variables of Kafka's image that are read
	overridden []override
	demands    []demand
	guessed    bool // see GuessesAddress
}

// override names a variable of Kafka's image, and the place of the value that counts instead.
type override struct{ variable, by string }

// GatherSources reads the environment, and puts it between the file and the flags. The file may be nil.
func GatherSources(fromFile map[string]GivenValue, environ []string, flags map[string]any) (*Sources, error) {
	fromEnvironment, foreign, err := EnvironmentValues(environ)
	if err != nil {
		return nil, err
	}
	fromFlags := source{}
	for name, value := range flags {
		fromFlags[name] = GivenValue{value, "--" + name}
	}
	s := &Sources{ranked: []source{fromFile, fromEnvironment, fromFlags}, ignored: foreign}
	if InImage(environ) {
		err = s.addBrokerVariables(environ)
	}
	return s, err
}

// given returns the value of a setting in the strongest source that has it.
func (s *Sources) given(name string) (GivenValue, bool) {
	for _, source := range slices.Backward(s.ranked) {
		if v, ok := source[name]; ok {
			return v, true
		}
	}
	return GivenValue{}, false
}

// text returns the value of a setting as text. It is empty if no source has the setting.
func (s *Sources) text(name string) string {
	if v, ok := s.given(name); ok {
		return fmt.Sprint(v.Value)
	}
	return ""
}

// isSet reports whether a source has a value for a setting. An empty variable sets nothing, because compose files
// pass unset variables as empty. Other empty values set only a setting that is text.
func (s *Sources) isSet(name string) bool {
	field, _ := settingField(name)
	return slices.ContainsFunc(s.ranked, func(source source) bool {
		v, ok := source[name]
		return ok && v.Value != nil && (v.Value != "" || field.Type.Kind() == reflect.String && !v.isVariable())
	})
}

// hiddenOff returns an error if a protection is on, although a weaker source turns it off. Whoever forgot the
// stronger source once would open the node.
func (s *Sources) hiddenOff(name string, merged *config.Config) error {
	strongest, _ := s.given(name)
	for _, source := range s.ranked {
		v, ok := source[name]
		if c := DefaultConfig(); ok && v.Value != "" && !isDefault(name, merged) &&
			set(&c, name, v.Value) == nil && isDefault(name, &c) {
			return fmt.Errorf("%s: %s turns it off whenever %s is left out: remove one of them",
				name, v.place, strongest.place)
		}
	}
	return nil
}

// firstGiven returns the place of the first of some settings that is given and not empty, or "".
func (s *Sources) firstGiven(names ...string) string {
	for _, name := range names {
		if v, _ := s.given(name); s.text(name) != "" {
			return v.place
		}
	}
	return ""
}

// requireOwnLogin adds a demand if balsa's own settings ask for authentication. Call it when listeners
// are made from other variables, because these settings no longer choose the protocol then.
func (s *Sources) requireOwnLogin() {
	ownLogins := logins().somewhere()
	ownLogins.remedy = "give a listener the protocol SASL_SSL or SASL_PLAINTEXT"
	if on, _ := cli.ParseBool(s.text("secure")); on {
		s.demands = append(s.demands, demand{s.firstGiven("secure"), ownLogins})
	}
	if place := s.firstGiven("sasl-mechanisms"); place != "" {
		s.demands = append(s.demands, demand{place, ownLogins})
	}
}

// UseContainerDefaults makes the node listen on all interfaces, and advertise localhost. That suits
// `docker run -p 9092:9092`. It fills in only the addresses that no source gives.
func (s *Sources) UseContainerDefaults() {
	const place = "default in a container"
	defaults, listen := source{}, s.text("listen")
	switch advertised := s.text("advertised-listeners"); {
	case s.text("listeners") != "":
	case advertised != "" && listen == "" && s.text("advertise") == "":
		listeners, _ := config.ParseListeners(advertised) // the validation reports a mistake
		defaults["listeners"] = GivenValue{joinListeners(onAllInterfaces(listeners)), place}
		s.requireOwnLogin()
	default:
		if listen == "" {
			listen = ":9092"
			defaults["listen"] = GivenValue{listen, place}
		}
		host, port, err := net.SplitHostPort(listen)
		wildcard := err == nil && (host == "" || net.ParseIP(host).IsUnspecified())
		if wildcard && advertised == "" && s.text("advertise") == "" {
			defaults["advertise"] = GivenValue{net.JoinHostPort("localhost", port), place}
			s.guessed = true
		}
	}
	s.ranked = append(s.ranked, defaults) // last, so that they replace variables that are set but empty
}

// GuessesAddress reports whether UseContainerDefaults has chosen the advertised address.
func (s *Sources) GuessesAddress() bool { return s.guessed }

// Merge returns the configuration that the sources and the defaults make.
func (s *Sources) Merge() (config.Config, error) {
	result, settings := DefaultConfig(), source{}
	var mistakes []error
	for _, source := range s.ranked {
		for _, name := range SettingNames() {
			entry, ok := source[name]
			if !ok || name == "listen" && entry.Value == "" && s.text("listeners") != "" {
				continue
			}
			// Compose passes an unset variable as an empty one.
			if entry.Value == "" && entry.isVariable() && (server.Remembers(name) || strings.HasPrefix(name, "tls-")) {
				continue
			}
			settings[name] = entry
			if err := set(&result, name, entry.Value); err != nil {
				mistakes = append(mistakes, fmt.Errorf("%s: %w", name, err))
			}
		}
	}
	for _, name := range SettingNames() {
		if server.IsProtection(name) {
			mistakes = append(mistakes, eachOf(s.hiddenOff(name, &result))...)
		}
		if s.isSet(name) && server.Remembers(name) && !result.Sets(name) {
			result.Explicit = append(result.Explicit, name)
		}
	}
	if _, ok := settings["peer-listen"]; !ok && len(result.Peers) > 0 {
		result.PeerListen = result.PeerAddress()
	}
	if len(mistakes) == 0 {
		mistakes = append(eachOf(result.Validate()), eachOf(metadata.CheckTopicDefaults(result.TopicDefaults))...)
	}
	if len(mistakes) == 0 {
		return result, checkDemands(s.demands, &result)
	}
	return result, configError(mistakes, settings)
}
