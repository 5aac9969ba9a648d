package backupcmd

import (
	"context"
	"fmt"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/archive/store"
	"balsa/internal/platform"
	"balsa/server"
)

// isNeedless reports whether --if-needed skips the restore, and prints why.
func (c *RestoreCmd) isNeedless(ctx context.Context, std *cli.Streams) (bool, error) {
	if !c.IfNeeded {
		return false, nil
	}
	if c.Running {
		return false, cli.Usagef("leave it out, or leave --running out", "--if-needed is for a node of a new cluster")
	}
	settings, place, err := c.settings(map[string]string{
		"data-dir": c.DataDir, "node-id": c.NodeID, "peers": c.Peers, "archive": c.Archive,
	})
	if err != nil {
		return false, err
	}
	from := c.config(&place)
	from.KeyFile = "" // the old key may be gone by now
	source, err := store.Open(from)
	if err != nil {
		return false, err
	}
	whyNot, err := server.RestoreNeededOn(ctx, platform.OS(), settings, source.Location)
	if err != nil {
		return false, explainNode(err, source.Location)
	}
	if whyNot != "" {
		fmt.Fprintf(std.Out, "restored nothing: %s\n", whyNot)
	}
	return whyNot != "", nil
}
