package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"balsa/cmd/balsa/internal/ask"
	"balsa/cmd/balsa/internal/connect"
	"balsa/cmd/balsa/internal/inspect"
	"balsa/cmd/balsa/internal/stdio"
)

type topicDeleteCmd struct {
	connect.Connection
	ask.Confirmation
	Names    []string `arg:"" name:"name" help:"Topics to delete."`
	IfExists bool     `help:"Succeed if the topic is not there."`
}

// Run deletes all topics or none: every name is checked before the first is deleted, so that a typo
// in the last name does not leave half of the work done.
func (c *topicDeleteCmd) Run(ctx context.Context, std *stdio.Streams) error {
	admin, limited, done, err := c.Admin(ctx)
	if err != nil {
		return err
	}
	defer done()
	names := c.Names
	if c.IfExists {
		all, err := admin.ListTopicsWithInternal(limited)
		if err != nil {
			return err
		}
		names = nil
		for _, name := range c.Names {
			if all.Has(name) {
				names = append(names, name)
			} else {
				fmt.Fprintf(std.Out, "topic %s does not exist\n", name)
			}
		}
		if len(names) == 0 {
			return nil
		}
	}
	if _, err := inspect.KnownTopics(limited, admin, names...); err != nil {
		return inspect.ForDeletion(err)
	}
	if err := c.ConfirmLoss(ctx, std, recordsIn(limited, admin, names)); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, c.Timeout+time.Second) // the answer may have taken long
	defer cancel()
	responses, err := admin.DeleteTopics(ctx, names...)
	if err != nil {
		return err
	}
	var failed error
	for _, name := range names { // not Sorted, which sorts by the topics' random ids
		response := responses[name]
		if err := inspect.WithMessage(response.Err, response.ErrMessage); err != nil {
			failed = errors.Join(failed, fmt.Errorf("delete topic %s: %w", name, err))
			continue
		}
		fmt.Fprintf(std.Out, "deleted topic %s\n", name)
	}
	return failed
}

// recordsIn names the topics that have records, or whose records cannot be counted. It counts
// offsets, of which compaction and transactions leave some without a record.
func recordsIn(ctx context.Context, admin *kadm.Client, topics []string) string {
	ctx, cancel := context.WithTimeout(ctx, countPatience)
	defer cancel()
	starts, startErr := admin.ListStartOffsets(ctx, topics...)
	ends, endErr := admin.ListEndOffsets(ctx, topics...)
	var filled []string
	for _, topic := range topics {
		records := int64(0)
		if startErr != nil || endErr != nil {
			records = -1
		}
		for partition, end := range ends[topic] {
			if start := inspect.OffsetOf(starts, topic, partition); end.Err == nil && start >= 0 {
				records = addKnown(records, end.Offset-start)
			} else {
				records = -1
			}
		}
		if loss := lossOf("topic "+topic, records, "record"); loss != "" {
			filled = append(filled, loss)
		}
	}
	return strings.Join(filled, " and ")
}
