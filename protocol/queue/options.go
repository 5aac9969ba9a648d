package queue

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"balsa/internal/human"
	"balsa/internal/keylimit"
	"balsa/internal/rules/queueing"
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

func topicOptions() []option {
	return []option{
		{"ttl", ConfigRetention, spelling{showMillis, parseTTL}, "How long a message waits at most"},
		{"delay", ConfigDelay, duration("0"), "Delay of messages that ask for none"},
		{"deduplicate", ConfigDeduplication, optional(showName), "Store a repeated id or content only once"},
		{"window", ConfigWindow, duration("300000"), "How long deduplicate recognises duplicates"},
		{"unique", ConfigUntil, toggle(untilDone), "An id is taken until its message is done"},
		{"max-messages", queueing.ConfigMaxMessages, limit(), "Messages that can wait in a partition"},
		{"max-bytes", queueing.ConfigMaxBytes, limit(), "Bytes of their values"},
		{"overflow", queueing.ConfigOverflow, optional(showOverflow), "drop-head, reject-publish, reject-publish-dlx"},
		{"max-priority", queueing.ConfigMaxPriority, optional(showMaxPriority), "Highest numeric priority"},
	}
}

func groupOptions(queue string) []option {
	return []option{
		{"visibility", ConfigVisibility, duration(""), "How long a received message is hidden"},
		{"max-deliveries", ConfigMaxDeliveries, number(), "Deliveries before a message is given up"},
		{"dead-letters", ConfigDeadLetters, optional(showName), "Topic for messages that are given up"},
		{"max-in-flight", ConfigMaxInFlight, number(), "Messages of a partition in flight at most"},
		{"per-key", keylimit.ConfigInFlight, optional(showPerKey), "Messages of a key in flight at most"},
		{"rate", keylimit.ConfigRate, optional(showRate), "Rate limit of each key, such as 100/1m"},
		{"ordered", ConfigOrdering, toggle("key"), "Messages of a key go in order, one at a time"},
		{"fair", keylimit.ConfigFair, toggle("true"), "Keys are served round-robin"},
		{"filter", ConfigFilter + queue, optional(showFilter), "The messages that the group gets; {} is all"},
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

func showOverflow(value string) string    { return cmp.Or(value, queueing.DropHead) }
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

func showName(value string) string { return cmp.Or(value, none) }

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
	var policy any
	decoder := json.NewDecoder(strings.NewReader(cmp.Or(value, everything)))
	if decoder.UseNumber(); decoder.Decode(&policy) != nil {
		return value
	}
	var sorted strings.Builder
	encoder := json.NewEncoder(&sorted)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(policy) // it was JSON
	return strings.TrimSpace(sorted.String())
}
