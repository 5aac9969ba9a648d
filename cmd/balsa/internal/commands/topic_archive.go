package commands

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/human"
	"balsa/protocol/kafkaerr"
)

// tiering is the flag of `topic create` and `topic alter` that makes a topic tiered.
type tiering struct {
	ArchiveAfter *cli.Period `placeholder:"DURATION" help:"Records of this age leave the disks, and are read from the archive (sets remote.storage.enable and local.retention.ms)."`
}

// configs returns the configs of the pairs of --config, with those of --archive-after.
func (t *tiering) configs(pairs []string) (map[string]*string, error) {
	configs, err := cli.ParseConfigs(pairs)
	if err != nil || t.ArchiveAfter == nil {
		return configs, err
	}
	// The server's setting of this name is off at 0, and local.retention.ms=0 is the opposite.
	if t.ArchiveAfter.Duration() < time.Millisecond {
		return nil, cli.Usagef("for example --archive-after 1d", "--archive-after must be at least 1ms")
	}
	millis := strconv.FormatInt(t.ArchiveAfter.Duration().Milliseconds(), 10)
	for _, config := range [][2]string{{"remote.storage.enable", "true"}, {"local.retention.ms", millis}} {
		if configs[config[0]] != nil {
			return nil, cli.Usagef("leave out one of them", "--archive-after and --config both set %s", config[0])
		}
		configs[config[0]] = &config[1]
	}
	return configs, nil
}

// tell says how the flag was understood. People expect that an archive keeps records for good.
func (t *tiering) tell(std *cli.Streams) {
	if t.ArchiveAfter != nil {
		fmt.Fprintf(std.Err, "records leave the disks after %s, in whole segments; the archive keeps them until the topic's retention deletes them\n",
			human.Words(t.ArchiveAfter.Duration()))
	}
}

// explain adds the remedy to the refusal of a cluster without an archive.
func (t *tiering) explain(err error) error {
	if t.ArchiveAfter != nil && errors.Is(err, kafkaerr.NoArchive) {
		return cli.Failf("--archive-after needs nodes with the setting archive, see docs/archive.md", "%w", err)
	}
	return err
}
