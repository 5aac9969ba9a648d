package sqs

import (
	"cmp"
	"encoding/json/v2"
	"fmt"
	"maps"
	"strconv"
	"time"

	"balsa/internal/jsonform"
	"balsa/protocol/queue"
	"balsa/protocol/rules/queueing"
	"balsa/server/sqs/wire"
)

// ConfigExtras is the topic config with the extras of a queue.
const ConfigExtras = queueing.ExtrasConfig

// Extras are the properties of an SQS queue for which balsa has no config. They are stored as JSON
// in one topic config, so they are replicated, and deleted with the queue.
type Extras struct {
	Attributes map[string]string `json:"attributes,omitempty"`
	Tags       map[string]string `json:"tags,omitempty"`
	Created    int64             `json:"created,omitzero"` // seconds since 1970, like Modified
	Modified   int64             `json:"modified,omitzero"`
	Moves      []move            `json:"moves,omitempty"` // tasks that move messages away from this queue, the latest first
}

// ParseExtras reads the config. Not only this package can set it, so everything in it can be
// missing or wrong.
func ParseExtras(config string) (x Extras) {
	_ = json.Unmarshal([]byte(config), &x, jsonform.Partial)
	return x
}

// attribute returns the value of an attribute, or its default.
func (x *Extras) attribute(name string) string {
	if n, ok := numbers[name]; ok {
		return cmp.Or(x.Attributes[name], strconv.Itoa(n.initial))
	}
	if name == attrSSE {
		return cmp.Or(x.Attributes[name], "false")
	}
	return cmp.Or(x.Attributes[name], fifoChoices()[name][0])
}

// hidesNothing says whether the visibility timeout of a queue is 0. lock is the config of its group,
// which other tools may have changed since.
func (x *Extras) hidesNothing(lock string) bool {
	return x.Attributes[attrVisibility] == "0" && lock == "1000"
}

// number returns the value of an attribute that is a number.
func (x *Extras) number(name string) int {
	n, err := strconv.Atoi(x.attribute(name))
	if err != nil {
		return numbers[name].initial
	}
	return n
}

// set changes attributes. An empty value removes one.
func (x *Extras) set(attributes map[string]string, now time.Time) {
	if x.Attributes == nil {
		x.Attributes = map[string]string{}
	}
	maps.Copy(x.Attributes, attributes)
	maps.DeleteFunc(x.Attributes, func(_, value string) bool { return value == "" })
	x.Modified = now.Unix()
	x.Created = cmp.Or(x.Created, x.Modified)
}

// maxExtras is the length of the longest value that a topic config can have.
const maxExtras = 1<<15 - 1

// config returns the value of the topic config.
func (x *Extras) config() (string, *wire.Error) {
	text, err := json.Marshal(x, jsonform.Stable)
	if err != nil {
		return "", wire.InternalError.With("%v", err)
	}
	if len(text) > maxExtras {
		return "", wire.InvalidParameterValue.With("The tags of the queue are too long: together with its attributes they may take %d bytes.", maxExtras)
	}
	return string(text), nil
}

// saved returns settings that store the extras.
func (x *Extras) saved() (queue.Settings, *wire.Error) {
	value, err := x.config()
	return queue.Settings{Topic: map[string]string{ConfigExtras: value}}, err
}

// Limits of tags.
const (
	maxTags     = 50
	maxTagKey   = 128
	maxTagValue = 256
)

// tag adds tags.
func (x *Extras) tag(tags map[string]string) *wire.Error {
	if x.Tags == nil {
		x.Tags = map[string]string{}
	}
	for key, value := range tags {
		if n := len([]rune(key)); n < 1 || n > maxTagKey || len([]rune(value)) > maxTagValue {
			return wire.InvalidParameterValue.With("Tag %s: keys have 1 to %d characters, values up to %d.", fmt.Sprintf("%.128q", key), maxTagKey, maxTagValue)
		}
	}
	maps.Copy(x.Tags, tags)
	if len(x.Tags) > maxTags {
		return wire.InvalidParameterValue.With("Too many tags added for queue: it can have %d.", maxTags)
	}
	return nil
}
