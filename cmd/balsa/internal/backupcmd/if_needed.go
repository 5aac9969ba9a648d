package backupcmd

import (
	"context"
	"fmt"

	"balsa/cmd/balsa/internal/cli"
	"balsa/server"
	"balsa/server/platform"
	"balsa/server/platform/store"
)

// restoreIfNeeded is Run with --if-needed.
func (c *RestoreCmd) restoreIfNeeded(ctx context.Context, std *cli.Streams) error {
	settings, place, err := c.settings(c.nodeFlags())
	if err != nil {
		return err
	}
	from := c.config(&place)
	from.KeyFile = "" // the old key may be gone by now
	source, err := store.Open(from)
	if err != nil {
		return err
	}
	whyNot, err := server.RestoreNeededOn(ctx, platform.OS(), settings, source.Location)
	if err != nil {
		return explainNode(err, source.Location)
	}
	if whyNot == "" {
		failed := c.restore(ctx, std)
		if failed == nil || ctx.Err() != nil {
			return failed
		}
		if joins, _ := server.JoinIfSpareOn(ctx, platform.OS(), settings); !joins {
			return failed
		}
		cli.Warnf(std, "%v", failed)
		whyNot = "the other nodes have all records, so this node will join its peers"
	}
	fmt.Fprintf(std.Out, "restored nothing: %s\n", whyNot)
	return nil
}
