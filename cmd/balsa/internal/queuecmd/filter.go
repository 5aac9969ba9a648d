package queuecmd

import (
	"encoding/json/v2"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/jsonform"
	"balsa/protocol/rules/filter"
)

// messageFilter has the flags that choose messages by their headers or key.
type messageFilter struct {
	Filter  string `xor:"filter" placeholder:"JSON" help:"Deliver only messages whose headers match this policy, as in Amazon SNS; $$key stands for the key."`
	Pattern string `xor:"filter" placeholder:"WORDS" help:"Deliver only messages whose key matches, as in RabbitMQ: in order.* the star is one word, in order.# any number of words."`
	On      string `placeholder:"HEADER" help:"Header that --pattern is about, instead of the key."`
}

func (f *messageFilter) check() error {
	if f.On != "" && f.Pattern == "" {
		return cli.Usagef("", "--on is for --pattern")
	}
	if policy := f.policy(); policy != "" {
		if _, err := filter.Parse(policy); err != nil {
			return cli.Usagef("`balsa queue create --help` has an example", "--filter: %w", err)
		}
	}
	return nil
}

// policy returns the filter as JSON, or "" if there is none.
func (f *messageFilter) policy() string {
	if f.Pattern == "" {
		return f.Filter
	}
	name := filter.Key
	if f.On != "" {
		name = f.On
	}
	policy := map[string][]map[string]string{name: {{"pattern": f.Pattern}}}
	text, _ := json.Marshal(policy, jsonform.Stable) // strings cannot fail
	return string(text)
}
