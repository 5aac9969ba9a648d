// Package backupcmd has the commands that read a backup: `balsa backup` and `balsa restore`. They
// talk to the store and not to a cluster, which may be gone.
package backupcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/daemon"
	"balsa/internal/human"
	"balsa/server/archive/backup"
	"balsa/server/config"
	"balsa/server/platform/store"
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

	Other access `embed:"" prefix:"from-" group:"If --from differs from the settings"`
}

// access are the flags that reach a place which differs from the archive of the settings.
type access struct {
	Endpoint   string `placeholder:"URL" help:"Its store; s3.amazonaws.com for Amazon S3."`
	Region     string `placeholder:"NAME" help:"Its region."`
	PathStyle  bool   `help:"Name its bucket in the path of requests."`
	KeyFile    string `placeholder:"FILE" help:"Its key; none: it is not encrypted."`
	AWSProfile string `name:"aws-profile" placeholder:"NAME" help:"The profile in ~/.aws that has its credentials."`
}

// config describes the store at a location. The settings give the values that no flag gives.
func (a *access) config(location string, settings *config.Archive) store.Config {
	c := store.Config{
		Location: location, Profile: a.AWSProfile,
		Endpoint:  cmp.Or(a.Endpoint, settings.ArchiveEndpoint),
		Region:    cmp.Or(a.Region, settings.ArchiveRegion),
		PathStyle: a.PathStyle || settings.ArchivePathStyle,
		KeyFile:   cmp.Or(a.KeyFile, settings.ArchiveKeyFile),
	}
	if a.KeyFile == "none" {
		c.KeyFile = ""
	}
	return c
}

// open returns the backup's store and the settings. flags are further settings; empty ones are
// ignored.
func (s *Source) open(flags map[string]string) (*store.Opened, config.Config, error) {
	c, place, err := s.settings(flags)
	if err != nil {
		return nil, c, err
	}
	opened, err := store.Open(s.config(&place))
	return opened, c, err
}

// config describes the backup's store. Its region need not be right, because the settings may be
// those of a new cluster in another region.
func (s *Source) config(place *config.Archive) store.Config {
	c := s.Other.config(place.ArchiveLocation, place)
	c.FollowRegion = true
	return c
}

// settings returns the server's settings, and those of its archive with the backup as the location.
func (s *Source) settings(flags map[string]string) (c config.Config, place config.Archive, err error) {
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
	fromFile, err := daemon.ReadSettingsFile(s.Config)
	if err != nil {
		return c, place, err
	}
	// An endpoint or a key is invalid without an archive, but here they may be meant for --from
	// alone.
	unchecked, _ := daemon.MergeSettings(fromFile, os.Environ(), given)
	from := cmp.Or(s.From, unchecked.ArchiveLocation)
	if from == "" {
		return c, place, cli.Usagef("name it with --from s3://bucket/prefix or --from FOLDER", "where is the backup?")
	}
	if err := store.CheckLocation(from); err != nil {
		return c, place, cli.Usagef("", "--from: %w", err)
	}
	if unchecked.ArchiveLocation == "" {
		given["archive"] = from
	}
	c, err = daemon.MergeSettings(fromFile, os.Environ(), given)
	place = c.Archive
	if place.ArchiveLocation = from; unchecked.ArchiveLocation == "" {
		c.Archive = config.Default().Archive
	}
	return c, place, err
}

// Moment is the flag that names a point in time.
type Moment struct {
	At string `placeholder:"TIME" help:"The state at this time, such as \"2026-01-31 08:00\" in this machine's zone, or \"2h ago\" (default: the latest)."`
}

// millis returns the time in ms since 1970, or backup.Latest.
func (m *Moment) millis() (int64, error) {
	if m.At == "" {
		return backup.Latest, nil
	}
	at, err := human.Time(m.At, time.Now(), human.Past)
	if err != nil {
		return 0, cli.Usagef("", "--at: %w", err)
	}
	return at.UnixMilli(), nil
}

// explain adds a hint to an error about a backup.
func explain(err error) error {
	if errors.Is(err, backup.ErrNoBackup) {
		return cli.Failf("`balsa backup list` shows the times and the topics that a backup has", "%w", err)
	}
	if _, explained := errors.AsType[*cli.Error](err); !explained && isNoSpace(err) {
		return cli.Failf(spaceHint, "%w", err)
	}
	return err
}

func isNoSpace(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

const spaceHint = "free space or take a larger disk, and run the restore again: `balsa backup verify` says how much " +
	"it needs. --topics leaves topics out, and --archive keeps tiered records off the disk. " +
	"If the file system compresses, add --ignore-space"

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
