package queuecmd

import (
	"fmt"
	"slices"

	"balsa/cmd/balsa/internal/cli"
	"balsa/protocol/rules/queueing"
)

// waitingRules are the flags for the length of a queue and its numeric priorities.
type waitingRules struct {
	MaxMessages *int64 `placeholder:"N" help:"How many messages can wait in a partition (default: without limit)."`
	MaxBytes    *int64 `placeholder:"N" help:"The same for the bytes of their values."`
	Overflow    string `placeholder:"MODE" help:"When full: drop-head (default), reject-publish, reject-publish-dlx."`
	MaxPriority uint8  `placeholder:"N" help:"Use strict priorities from 0 to N, at most 255."`
}

func (r *waitingRules) check() error {
	switch {
	case r.MaxMessages != nil && *r.MaxMessages < 0, r.MaxBytes != nil && *r.MaxBytes < 0:
		return cli.Usagef("", "--max-messages and --max-bytes must be at least 0")
	case r.Overflow != "" && !slices.Contains(queueing.SettingOf("overflow").Choices, r.Overflow):
		return cli.Usagef("", "--overflow %s: want drop-head, reject-publish or reject-publish-dlx", r.Overflow)
	case r.Overflow != "" && r.MaxMessages == nil && r.MaxBytes == nil:
		return cli.Usagef("", "--overflow is for --max-messages and --max-bytes")
	}
	return nil
}

// topicConfigs returns the configs that the flags set, or nil.
func (r *waitingRules) topicConfigs() map[string]string {
	if *r == (waitingRules{}) {
		return nil
	}
	configs := map[string]string{}
	if r.MaxMessages != nil {
		configs[queueing.ConfigMaxMessages] = fmt.Sprint(*r.MaxMessages)
	}
	if r.MaxBytes != nil {
		configs[queueing.ConfigMaxBytes] = fmt.Sprint(*r.MaxBytes)
	}
	if r.Overflow != "" {
		configs[queueing.ConfigOverflow] = r.Overflow
	}
	if r.MaxPriority > 0 {
		configs[queueing.ConfigMaxPriority] = fmt.Sprint(r.MaxPriority)
	}
	return configs
}
