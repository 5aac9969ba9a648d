//go:build archive

package archive

import (
	"cmp"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"balsa/test/archive/stores"
	"balsa/test/fixture"
	"balsa/test/harness"
	"balsa/test/internal/numbered"
)

var (
	seed    = flag.Uint64("seed", uint64(time.Now().UnixNano()), "of the choice of victims and moments")
	keepDir = flag.String("dir", "", "directory for data and logs, kept; default a temporary one, kept on failure")
)

// waitTimeout limits every wait. No test measures time with it.
const waitTimeout = 2 * time.Minute

// tiered has the configs of a topic whose records leave the disks at once.
var tiered = []string{"remote.storage.enable=true", "local.retention.ms=1", "segment.ms=1000"}

// kinds returns the stores of a test: all of them, or in the short form those that it names.
func kinds(short ...string) []stores.Kind {
	return slices.DeleteFunc(stores.Kinds(), func(k stores.Kind) bool { return testing.Short() && !slices.Contains(short, k.Name) })
}

// suite is a store, and a cluster once it has been started.
type suite struct {
	*fixture.Fixture
	store   stores.Store
	binary  string
	keyFile string // empty: the archive is not encrypted
	sasl    string // the address of the first node for users with a password
}

// eachStore runs a test with each kind of store, side by side.
func eachStore(t *testing.T, kinds []stores.Kind, test func(*suite)) {
	t.Parallel()
	for _, kind := range kinds {
		t.Run(kind.Name, func(t *testing.T) {
			t.Parallel()
			s := &suite{Fixture: fixture.New(t, fixture.Options{Name: "archive", Dir: *keepDir, Seed: *seed}), store: kind.Start(t)}
			var err error
			s.binary, err = harness.Build(s.Dir)
			s.Must(err)
			test(s)
		})
	}
}

// run runs a subtest with the same store and without a cluster.
func (s *suite) run(name string, test func(*suite)) {
	s.Run(name, func(t *testing.T) {
		sub := *s
		sub.Fixture = &fixture.Fixture{T: t, Dir: filepath.Join(s.Dir, strings.ReplaceAll(name, " ", "-")), Rand: s.Rand}
		test(&sub)
	})
}

// storeFlags returns the flags that reach and decrypt the store.
func (s *suite) storeFlags() []string {
	if s.keyFile == "" {
		return s.store.Flags()
	}
	return append(s.store.Flags(), "--archive-key-file", s.keyFile)
}

// options describes a cluster with the store as its archive.
func (s *suite) options(nodes int, flags ...string) harness.Options {
	return s.withoutArchive(nodes, slices.Concat([]string{"--archive", s.store.Location}, s.storeFlags(), flags)...)
}

func (s *suite) withoutArchive(nodes int, flags ...string) harness.Options {
	return harness.Options{
		Binary: s.binary, Dir: s.Dir, Nodes: nodes, Env: s.store.Env,
		Flags: append([]string{"--admin-listen", "none", "--group-initial-rebalance-delay", "0s"}, flags...),
	}
}

// prepare makes a cluster that enforces ACLs, and does not start it. Clients without a user are
// super users.
func (s *suite) prepare(o harness.Options) {
	s.Helper()
	o.Flags = append(o.Flags, "--peer-tls", "off")
	o.Flags = append(o.Flags, "--sasl-mechanisms", "SCRAM-SHA-256", "--authorize", "--super-users", "User:ANONYMOUS")
	c, err := harness.New(o)
	s.Must(err)
	fixture.Own(s.T, c)
	ports, err := harness.FreePorts(o.Nodes)
	s.Must(err)
	for i, n := range c.Nodes {
		at := slices.Index(n.Argv, "--listen")
		n.Argv[at], n.Argv[at+1] = "--listeners", fmt.Sprintf("PLAINTEXT://%s SASL_PLAINTEXT://127.0.0.1:%d", n.Address, ports[i])
	}
	s.Use(strings.Join(c.Addresses(), ","), o)
	s.Cluster, s.sasl = c, fmt.Sprint("127.0.0.1:", ports[0])
}

const password = "password-of-the-test"

// as returns the options of a client that logs in as a user.
func (s *suite) as(user string) []kgo.Opt {
	return []kgo.Opt{kgo.SeedBrokers(s.sasl), kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha256Mechanism())}
}

func (s *suite) createUsers(names ...string) {
	s.Helper()
	file := filepath.Join(s.Dir, "password")
	s.Must(os.WriteFile(file, []byte(password), 0o600))
	for _, name := range names {
		s.balsa("user", "create", name, "--new-password-file", file)
	}
}

// try runs a command of balsa against the cluster, and returns its output.
func (s *suite) try(args ...string) (string, error) {
	cmd := exec.CommandContext(s.Within(2*waitTimeout), s.binary, args...)
	cmd.Env = slices.Concat(os.Environ(), s.store.Env, []string{
		"BALSA_PROFILE=none", "BALSA_BROKERS=" + cmp.Or(strings.Join(s.Brokers, ","), "127.0.0.1:1"),
	})
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("balsa %s: %w\n%s", strings.Join(args, " "), err, out)
	}
	return string(out), err
}

// balsa runs a command that must succeed.
func (s *suite) balsa(args ...string) string {
	s.Helper()
	out, err := s.try(args...)
	s.Must(err)
	return out
}

// refused runs a command that must fail, with an output that matches an expression.
func (s *suite) refused(want string, args ...string) {
	s.Helper()
	if out, err := s.try(args...); err == nil || !regexp.MustCompile(want).MatchString(out) {
		s.Errorf("balsa %s: got %q and the error %v, want a failure with %q", strings.Join(args, " "), out, err != nil, want)
	}
}

// from adds the flags that name the backup to a command.
func (s *suite) from(args ...string) []string {
	return slices.Concat(args, []string{"--from", s.store.Location}, s.storeFlags())
}

// awaitBackup waits until the backup has a point after the present moment, and returns that point.
func (s *suite) awaitBackup() (point time.Time) {
	s.Helper()
	now := time.Now()
	s.Eventually("the backup reaches the present", waitTimeout, func(ctx context.Context) error {
		// An idle cluster writes no rounds, so this makes a harmless change.
		forever := fmt.Sprint(time.Now().UnixMilli())
		_, _ = s.Admin.AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Name: "log.retention.ms", Value: &forever}})
		time.Sleep(400 * time.Millisecond) // each attempt starts a process and changes the metadata
		out, err := s.try(s.from("backup", "list", "-o", "json")...)
		var listed struct{ To time.Time }
		if err == nil {
			err = json.Unmarshal([]byte(out), &listed)
		}
		if point = listed.To; err == nil && !point.After(now) {
			err = fmt.Errorf("it ends at %v", point)
		}
		return err
	})
	return point
}

// awaitComplete waits until `balsa backup verify` finds no fault.
func (s *suite) awaitComplete() {
	s.Helper()
	s.Eventually("the backup is complete", waitTimeout, func(context.Context) error {
		_, err := s.try(s.from("backup", "verify")...)
		return err
	})
}

// startLoad starts numbered producers on a topic.
func (s *suite) startLoad(topic string, partitions, rate int) *numbered.Load {
	s.Helper()
	load, err := numbered.StartLoad(s.Context(), numbered.LoadConfig{
		Brokers: s.Brokers, Topic: topic, Partitions: int32(partitions), Producers: 2, Rate: rate, MaxFiller: 1000,
	})
	s.Must(err)
	s.Cleanup(load.Close)
	s.flowing(load)
	return load
}

// flowing waits until every partition has acknowledged a new record.
func (s *suite) flowing(load *numbered.Load) {
	s.Helper()
	_, err := load.Wait(s.Within(waitTimeout), load.Fault())
	s.Must(err)
}

// fill writes at least some records of about 500 bytes to a topic.
func (s *suite) fill(topic string, partitions int, records int64) *numbered.Load {
	s.Helper()
	load := s.startLoad(topic, partitions, int(records/2))
	s.Eventually("fill "+topic, waitTimeout, func(context.Context) error {
		if n := load.Acknowledged(); n < records {
			return fmt.Errorf("%d of %d records", n, records)
		}
		return nil
	})
	s.Must(load.Stop(s.Within(waitTimeout)))
	return load
}

// check reads a topic from offset 0, and fails on any broken promise.
func (s *suite) check(topic string, c *numbered.Checker, opts ...kgo.Opt) *numbered.Report {
	s.Helper()
	s.Must(s.Read(s.Within(2*waitTimeout), topic,
		func(r *kgo.Record) { c.Add(r.Partition, numbered.Stored{Offset: r.Offset, Value: r.Value}) }, opts...))
	report := c.Finish()
	if report.Acknowledged == 0 {
		s.Errorf("nothing of %s was acknowledged: the test proves nothing", topic)
	}
	s.Must(report.Err())
	return report
}

// objects returns the contents of all objects of the archive.
func (s *suite) objects() map[string]string {
	s.Helper()
	names, err := s.store.Names(s.Within(waitTimeout))
	s.Must(err)
	all := map[string]string{}
	for _, name := range names {
		content, err := s.store.Get(s.Within(waitTimeout), name)
		s.Must(err)
		all[name] = string(content)
	}
	return all
}

// createTiered creates a topic whose records leave the disks at once.
func (s *suite) createTiered(topic string, partitions int) {
	s.Helper()
	s.CreateTopic(topic, partitions, min(3, len(s.Cluster.Nodes)), tiered...)
}

var restoredAsOf = regexp.MustCompile(`as of (\S+)`)

// restore restores each node of a new cluster with the command line, and starts the cluster. It
// returns the point that the restore has printed.
func (s *suite) restore(o harness.Options, flags ...string) (point time.Time) {
	s.Helper()
	s.prepare(o)
	for _, n := range s.Cluster.Nodes {
		args := s.from(append([]string{"restore"}, flags...)...)
		for _, name := range []string{"--node-id", "--data-dir", "--peers", "--archive"} {
			if i := slices.Index(n.Argv, name); i >= 0 {
				args = append(args, name, n.Argv[i+1])
			}
		}
		out := s.balsa(args...)
		printed := restoredAsOf.FindStringSubmatch(out)
		if printed == nil || point.UnmarshalText([]byte(printed[1])) != nil {
			s.Fatalf("the restore names no point: %s", out)
		}
	}
	s.Must(s.Cluster.Start(s.Within(waitTimeout)))
	return point
}
