package queue

import (
	"cmp"
	"encoding/json/jsontext"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"balsa/internal/human"
	"balsa/protocol/rules/keylimit"
	"balsa/protocol/rules/queueing"
)

// option is a config of a queue under the name that people know from `balsa queue create`.
type option struct {
	name, config string
	spelling
	help string
}

// spelling converts between the value of a config and the text for people. An empty value is the
// default. parse takes each text of show, and leaves ranges to the brokers.
type spelling struct {
	show  func(value string) string
	parse func(text string) (value string, err error)
}

// Values of ConfigUntil.
const (
	untilDone   = "done"
	untilWindow = "window"
)

// The words for a setting that is off.
const (
	none      = "none"
	unlimited = "unlimited"
)

func topicOptions() []option { return options(false, "") }

func groupOptions(queue string) []option { return options(true, queue) }

// options returns the rows of queueing.Settings that have a flag.
func options(ofGroup bool, queue string) (all []option) {
	for _, s := range queueing.Settings {
		if s.Flag == "" || s.OfGroup != ofGroup {
			continue
		}
		o := option{s.Flag, s.Config, spellingOf(s), s.Help}
		if s.Form == queueing.Filter {
			o.config += queue
		}
		all = append(all, o)
	}
	return all
}

func spellingOf(s *queueing.Setting) spelling {
	switch s.Form {
	case queueing.TTL:
		return spelling{showMillis, parseTTL}
	case queueing.Millis:
		return duration(s.Default)
	case queueing.Limit:
		return limit()
	case queueing.Ranks:
		return optional(showMaxPriority)
	case queueing.Toggle:
		return toggle(s.Choices[1])
	case queueing.Choice, queueing.Name:
		return optional(func(value string) string { return cmp.Or(value, s.Default, none) })
	case queueing.PerKey:
		return optional(showPerKey)
	case queueing.Rate:
		return optional(showRate)
	case queueing.Filter:
		return optional(showFilter)
	default:
		return number()
	}
}

// spell returns the setting behind a config, and a value in the usual spelling.
func spell(config, value string) (setting, text string) {
	for _, o := range slices.Concat(topicOptions(), groupOptions(strings.TrimPrefix(config, ConfigFilter))) {
		if o.config == config {
			return o.name, o.show(value)
		}
	}
	return config, value
}

func duration(unset string) spelling {
	return spelling{func(value string) string { return showMillis(cmp.Or(value, unset)) }, parseMillis}
}

func showMillis(value string) string {
	if strings.HasPrefix(value, "-") {
		return unlimited
	}
	if d, err := human.Duration(value + "ms"); err == nil {
		return human.Words(d)
	}
	return value
}

func parseMillis(text string) (string, error) {
	if text == "" {
		return "", nil
	}
	d, err := human.Age(text)
	if err == nil && d > 0 && d < time.Millisecond {
		err = fmt.Errorf("%q is less than a millisecond", text)
	}
	return strconv.FormatInt(d.Milliseconds(), 10), err
}

// parseTTL never returns the default of retention.ms, which is that of streams. 0 is no limit, as
// in Spec.
func parseTTL(text string) (string, error) {
	if text == "" || strings.EqualFold(text, unlimited) || strings.EqualFold(text, none) {
		return "-1", nil
	}
	ms, err := parseMillis(text)
	if ms == "0" {
		ms = "-1"
	}
	return ms, err
}

func number() spelling {
	return spelling{strings.TrimSpace, func(text string) (string, error) {
		if text == "" {
			return "", nil
		}
		n, err := human.Number(text)
		return strconv.FormatInt(n, 10), err
	}}
}

// limit is the spelling of a number that is unlimited by default.
func limit() spelling {
	show := func(value string) string {
		if value == "" || strings.HasPrefix(value, "-") {
			return unlimited
		}
		return value
	}
	return spelling{show, func(text string) (string, error) {
		if strings.EqualFold(text, unlimited) || strings.EqualFold(text, none) {
			return "", nil
		}
		return number().parse(text)
	}}
}

func showMaxPriority(value string) string { return cmp.Or(strings.TrimLeft(value, "0"), none) }

// toggle is the spelling of a config that is either on, with this value, or at its default.
func toggle(on string) spelling {
	show := func(value string) string { return strconv.FormatBool(strings.EqualFold(value, on)) }
	return spelling{show, func(text string) (string, error) {
		switch strings.ToLower(text) {
		case "true":
			return on, nil
		case "false", "":
			return "", nil
		}
		return "", fmt.Errorf("%q is neither true nor false", text)
	}}
}

// optional is the spelling of a config that "none" returns to its default.
func optional(show func(string) string) spelling {
	return spelling{show, func(text string) (string, error) {
		if strings.EqualFold(text, none) {
			return "", nil
		}
		return text, nil
	}}
}

func showPerKey(value string) string {
	return strings.ToLower(cmp.Or(strings.TrimSpace(value), keylimit.None))
}

func showRate(value string) string {
	if rate, err := keylimit.ParseRate(cmp.Or(value, keylimit.None)); err == nil {
		return rate.String()
	}
	return value
}

// showFilter writes a filter policy with sorted names and without spaces.
func showFilter(value string) string {
	policy := jsontext.Value(cmp.Or(value, everything))
	if policy.Format(jsontext.ReorderRawObjects(true)) != nil {
		return value
	}
	return string(policy)
}
