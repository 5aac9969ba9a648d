// Package doctor is `balsa doctor`. It visits every node first (visit.go), and then judges the
// findings.
package doctor

import (
	"context"
	"fmt"
	"io"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/protocol/client/operator"
)

// Cmd looks for faults between this machine and a cluster.
type Cmd struct {
	connect.Connection
	cli.Format
}

// Help is shown below the flags.
func (c *Cmd) Help() string {
	return `It connects as a client does: to --brokers first, and then to each node at the address that the node advertises.
Run it where your client runs, with the same addresses and user. It changes nothing. Each line is one check:
  ✓ fine   ! look at it soon   ✗ a fault, with its remedy   - cannot be known
The exit code is 1 if there is a fault, and 0 otherwise.`
}

// Run examines the cluster, and fails if it has a fault.
func (c *Cmd) Run(ctx context.Context, std *cli.Streams) error {
	seen, err := c.examine(ctx)
	if err != nil {
		return err
	}
	d := diagnosis{Healthy: true, Checks: seen.judge()}
	for _, f := range d.Checks {
		d.Healthy = d.Healthy && f.Status != isFault
	}
	if c.JSON() {
		err = cli.PrintJSON(std.Out, d)
	} else {
		err = d.print(std.Out)
	}
	if err == nil && !d.Healthy {
		return cli.ErrPrinted
	}
	return err
}

// diagnosis is the result of `doctor`.
type diagnosis struct {
	Healthy bool      `json:"healthy"`
	Checks  []finding `json:"checks"`
}

// finding is the result of one check, or one of the faults that the check has found.
type finding struct {
	Check  string        `json:"check"`
	Status findingStatus `json:"status"`
	Text   string        `json:"text"`
	Remedy string        `json:"remedy,omitempty"`
}

type findingStatus string

const (
	isFine    findingStatus = "ok"
	isWarning findingStatus = "warning" // clients are served, but somebody should look
	isFault   findingStatus = "fault"
	isUnknown findingStatus = "unknown"
)

var findingMarks = map[findingStatus]string{isFine: "✓", isWarning: "!", isFault: "✗", isUnknown: "-"}

func (d *diagnosis) print(w io.Writer) error {
	for _, f := range d.Checks {
		_, err := fmt.Fprintf(w, "%s %-11s %s\n", findingMarks[f.Status], f.Check, f.Text)
		if err == nil && f.Remedy != "" {
			_, err = fmt.Fprintf(w, "%14sremedy: %s\n", "", f.Remedy)
		}
		if err != nil {
			return fmt.Errorf("write the result: %w", err)
		}
	}
	return nil
}

// conclude returns the findings of a check, or one finding with the text fine if there are none.
func conclude(check, fine string, found []finding) []finding {
	if len(found) == 0 {
		return []finding{{Check: check, Status: isFine, Text: fine}}
	}
	for i := range found {
		found[i].Check = check
	}
	return found
}

func faultf(remedy, format string, args ...any) finding {
	return finding{Status: isFault, Text: fmt.Sprintf(format, args...), Remedy: remedy}
}

func warningf(remedy, format string, args ...any) finding {
	return finding{Status: isWarning, Text: fmt.Sprintf(format, args...), Remedy: remedy}
}

// adopt converts the findings that the console shows too.
func adopt(shared []operator.Finding) (found []finding) {
	for _, f := range shared {
		judge := warningf
		if f.Fault {
			judge = faultf
		}
		found = append(found, judge(f.Remedy, "%s", f.Text))
	}
	return found
}
