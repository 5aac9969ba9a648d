// Package rabbitmq imports the definitions that RabbitMQ 3 and 4 export: exchanges, queues, bindings
// and policies. Read makes a Plan without a cluster, and Plan.Import carries it out. An import can be
// repeated. No result has passwords or the values of parameters, which may hold secrets.
package rabbitmq

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"balsa/internal/human"
	"balsa/internal/jsonform"
	"balsa/internal/textfile"
	"balsa/protocol/amqp"
	"balsa/protocol/rules/routing"
)

// maxBytes bounds a file of definitions. A queue with a binding takes about 300 bytes.
const maxBytes = 32 << 20

// definitions is an export. In that of a single virtual host, no element has a VHost.
type definitions struct {
	Version       string `json:"rabbit_version"`      // handwritten files often lack it
	OriginalVHost string `json:"original_vhost_name"` // of such an export, since RabbitMQ 4
	Metadata      vhostMetadata

	VHosts           []vhost
	Exchanges        []declaration
	Queues           []declaration
	Bindings         []binding
	Policies         []policy
	Parameters       []parameter
	GlobalParameters []named `json:"global_parameters"`
	Users            []named
	Permissions      []permission
	TopicPermissions []permission `json:"topic_permissions"`
}

type named struct{ VHost, Name string }

func (n named) name() routing.Name { return routing.Name{VHost: n.VHost, Name: n.Name} }

type vhostMetadata struct {
	DefaultQueueType string `json:"default_queue_type"`
}

// vhost has its default type in either place, depending on the release.
type vhost struct {
	vhostMetadata

	Name     string
	Metadata vhostMetadata
}

// declaration is an exchange or a queue.
type declaration struct {
	named

	Type                string
	Durable             *bool // nil: true
	Internal, Exclusive bool
	AutoDelete          bool `json:"auto_delete"`
	Arguments           Arguments
}

func (d *declaration) durable() bool { return d.Durable == nil || *d.Durable }

type binding struct {
	VHost, Source, Destination string
	DestinationType            string `json:"destination_type"`
	RoutingKey                 string `json:"routing_key"`
	Arguments                  Arguments
}

type parameter struct {
	named

	Component string
	Value     jsontext.Value
}

type permission struct{ VHost, User string }

func readDefinitions(input io.Reader) (d definitions, _ error) {
	text, err := io.ReadAll(io.LimitReader(textfile.NewReader(input), maxBytes+1))
	if err != nil {
		return d, err
	}
	if len(text) > maxBytes {
		return d, fmt.Errorf("they are larger than %s: export one virtual host at a time", human.Bytes(maxBytes))
	}
	err = json.Unmarshal(text, &d, jsonform.Lenient)
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		return d, fmt.Errorf("line %d: %w", 1+bytes.Count(text[:syntax.ByteOffset], []byte("\n")), syntax.Err)
	}
	switch wrong := jsonform.MistakeOf(err); {
	case wrong != nil && wrong.Err != nil:
		return d, wrong.Err
	case wrong != nil && len(wrong.Path) > 0:
		return d, fmt.Errorf("%s must not be a JSON %s", strings.Join(wrong.Path, "."), wrong.Type)
	case wrong != nil || err == nil && d.Exchanges == nil && d.Queues == nil && d.Bindings == nil &&
		d.Policies == nil &&
		d.VHosts == nil && d.Users == nil && d.Parameters == nil:
		return d, errors.New("they have no list of exchanges, queues, bindings or policies: " +
			"make the file with `rabbitmqctl export_definitions FILE`")
	}
	return d, err
}

// Arguments is a table that is read from an object of JSON. Whole numbers get 64 bits.
type Arguments amqp.Table

// UnmarshalJSON implements [json.Unmarshaler].
func (a *Arguments) UnmarshalJSON(text []byte) error {
	value, err := jsonform.ParseExact(text)
	if err != nil {
		return err
	}
	if list, ok := value.([]any); value == nil || ok && len(list) == 0 { // Erlang's empty table is a list
		return nil
	} else if ok {
		value = objectOf(list)
	}
	value, err = fieldValue(value, 0)
	table, ok := value.(amqp.Table)
	if *a = Arguments(table); err == nil && !ok {
		return errors.New("arguments must be a JSON object")
	}
	return err
}

// objectOf returns the object for a list of pairs, or else the list. rabbitmqctl 3.13 writes the
// definition of an operator policy so.
func objectOf(list []any) any {
	object := map[string]any{}
	for _, element := range list {
		pair, _ := element.([]any)
		if len(pair) != 2 {
			return list
		}
		name, ok := pair[0].(string)
		if object[name] = pair[1]; !ok {
			return list
		}
	}
	return object
}

func fieldValue(value any, depth int) (_ any, err error) {
	if depth >= amqp.MaxDepth {
		return nil, fmt.Errorf("arguments are nested %d levels deep, or more", amqp.MaxDepth)
	}
	switch v := value.(type) {
	case jsonform.Number:
		if n, err := v.Int64(); err == nil {
			return n, nil
		}
		return v.Float64()
	case []any:
		for i := 0; i < len(v) && err == nil; i++ {
			v[i], err = fieldValue(v[i], depth+1)
		}
	case map[string]any:
		table := make(amqp.Table, len(v))
		for i, name := range slices.Sorted(maps.Keys(v)) {
			if table[i].Name = name; len(name) > amqp.MaxShortString {
				return nil, fmt.Errorf("the name %.40q... is longer than %d bytes", name, amqp.MaxShortString)
			}
			if table[i].Value, err = fieldValue(v[name], depth+1); err != nil {
				return nil, err
			}
		}
		return table, nil
	}
	return value, err
}
