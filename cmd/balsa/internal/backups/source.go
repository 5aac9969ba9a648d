// Package backups has the commands that read a backup: `balsa backup` and `balsa restore`. They
// talk to the store and not to a cluster, which may be gone.
package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"balsa/cmd/balsa/internal/exit"
	"balsa/cmd/balsa/internal/settings"
	"balsa/cmd/balsa/internal/stdio"
	"balsa/internal/archive/backup"
	"balsa/internal/archive/store"
	"balsa/internal/human"
	"balsa/server/config"
)

// Source are the flags that name a backup. They take the server's settings from the same places as
// the server does.
type Source struct {
	From             string `placeholder:"PLACE" help:"The archive with the backup: s3://bucket/prefix or a folder (default: the setting archive)."`
	Config           string `env:"BALSA_CONFIG" type:"existingfile" placeholder:"FILE" help:"YAML file with the server's settings (environment ${env})."`
	ArchiveEndpoint  string `placeholder:"URL" help:"The store, if it is not Amazon S3."`
	ArchiveRegion    string `placeholder:"NAME" help:"The bucket's region."`
	ArchivePathStyle bool   `help:"Name the bucket in the path of requests."`
	ArchiveKeyFile   string `placeholder:"FILE" help:"The key of an encrypted archive."`
}

// open returns the backup's store and the settings. flags are further settings; empty ones are
// ignored.
func (s *Source) open(flags map[string]string) (*store.Opened, config.Config, error) {
	given := map[string]any{}
	if s.ArchivePathStyle {
		given["archive-path-style"] = true
	}
	for _, more := range []map[string]string{
		flags, {"archive-endpoint": s.ArchiveEndpoint, "archive-region": s.ArchiveRegion, "archive-key-file": s.ArchiveKeyFile},
	} {
		for name, value := range more {
			if value != "" {
				given[name] = value
			}
		}
	}
	fromFile, err := settings.ReadFile(s.Config)
	if err != nil {
		return nil, config.Config{}, err
	}
	// An endpoint or a key is invalid without an archive, but here they may be meant for --from
	// alone.
	unchecked, _ := settings.Merge(fromFile, os.Environ(), given)
	from := cmp.Or(s.From, unchecked.ArchiveLocation)
	if from == "" {
		return nil, unchecked, exit.Usagef("name it with --from s3://bucket/prefix or --from FOLDER", "where is the backup?")
	}
	if err := store.CheckLocation(from); err != nil {
		return nil, unchecked, exit.Usagef("", "--from: %w", err)
	}
	if unchecked.ArchiveLocation == "" {
		given["archive"] = from
	}
	c, err := settings.Merge(fromFile, os.Environ(), given)
	if err != nil {
		return nil, c, err
	}
	opened, err := store.Open(store.Config{
		Location: from, Endpoint: c.ArchiveEndpoint, Region: c.ArchiveRegion, PathStyle: c.ArchivePathStyle, KeyFile: c.ArchiveKeyFile,
	})
	if unchecked.ArchiveLocation == "" {
		c.Archive = config.Default().Archive
	}
	return opened, c, err
}

// Moment is the flag that names a point in time.
type Moment struct {
	At string `placeholder:"TIME" help:"The state at this time, such as \"2026-01-31 08:00\" or \"2h ago\" (default: the latest)."`
}

// millis returns the time in ms since 1970, or backup.Latest.
func (m *Moment) millis() (int64, error) {
	if m.At == "" {
		return backup.Latest, nil
	}
	at, err := human.Time(m.At, time.Now(), human.Past)
	if err != nil {
		return 0, exit.Usagef("", "--at: %w", err)
	}
	return at.UnixMilli(), nil
}

// explain adds a hint to an error about a backup.
func explain(err error) error {
	if errors.Is(err, backup.ErrNoBackup) {
		return exit.Failf("`balsa backup list` shows the times and the topics that a backup has", "%w", err)
	}
	return err
}

// warnOfLate names the partitions that end before the others. The plan has been replayed.
func warnOfLate(ctx context.Context, std *stdio.Streams, plan *backup.Plan) {
	if late, since, err := plan.Late(ctx); err == nil && len(late) > 0 {
		stdio.Warnf(std, "a node was late: the backup of %s, such as %s, ends up to %s earlier. With --at %s all end together",
			human.Plural(int64(len(late)), "partition"), late[0].Name(), human.Roughly(time.Duration(plan.Point-since)*time.Millisecond), backup.FormatTime(since))
	}
}

// shownLosses bounds the losses that are printed.
const shownLosses = 20

func printLosses(w io.Writer, losses []error) {
	for _, loss := range losses[:min(len(losses), shownLosses)] {
		fmt.Fprintf(w, "lost: %v\n", loss)
	}
	if more := len(losses) - shownLosses; more > 0 {
		fmt.Fprintf(w, "lost: and %d more\n", more)
	}
}
