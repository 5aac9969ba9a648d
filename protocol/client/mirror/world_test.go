package mirror

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/log/vfs"
	"balsa/server"
	"balsa/server/config"
	"balsa/server/platform"
)

// These addresses exist only in the memory of a world.
const sourceAddress, targetAddress = "127.0.0.1:1", "127.0.0.1:2"

// world is a target and a source in a synctest bubble, so waiting takes no real time.
type world struct {
	*testing.T
	ctx            context.Context
	network        kfake.VirtualNetwork
	source, target *kgo.Client

	mu      sync.Mutex // guards the fields below
	remarks []string
	// filter sees each request of a Mirror. It says whether the request arrives, and whether its answer does.
	filter func(address string, key kmsg.Key) (arrives, answered bool)
}

// inWorld runs a test with a target. The test starts its source.
func inWorld(t *testing.T, test func(*world), changes ...func(*config.Config)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &world{T: t, ctx: t.Context()}
		t.Cleanup(func() { time.Sleep(time.Hour) }) // a bubble must outlive the timeouts of its clients
		w.target = w.startNode(targetAddress, changes...)
		test(w)
	})
}

// withBalsa runs a test whose source is a balsa too.
func withBalsa(t *testing.T, test func(*world)) {
	t.Helper()
	t.Parallel()
	inWorld(t, func(w *world) {
		w.source = w.startNode(sourceAddress)
		test(w)
	})
}

func (w *world) startNode(address string, changes ...func(*config.Config)) *kgo.Client {
	c := config.Default()
	c.Listen, c.AdminListen, c.DataDir = address, config.NoAddress, w.TempDir()
	for _, change := range changes {
		change(&c)
	}
	w.must(os.Mkdir(filepath.Join(c.DataDir, "metadata"), 0o700)) // bbolt needs a real folder
	node, err := server.NewOn(platform.Platform{
		FS: disk{vfs.NewMem()}, Dial: w.network.DialContext,
		Listen: func(address string) (net.Listener, error) {
			l, err := w.network.Listen("tcp", address)
			return listener{l, net.TCPAddrFromAddrPort(netip.MustParseAddrPort(address))}, err
		},
		DiskUsage: func(string) (total, usable int64, err error) { return 1 << 40, 1 << 40, nil },
	}, c, slog.New(slog.NewTextHandler(w.Output(), &slog.HandlerOptions{Level: slog.LevelError})))
	w.must(err)
	var running sync.WaitGroup
	running.Go(func() { _ = node.Run(w.ctx) })
	w.Cleanup(running.Wait)
	<-node.Ready()
	return w.client(address)
}

// disk is in memory. It also finds bbolt's real files, or the node would report them lost.
type disk struct{ *vfs.Mem }

func (d disk) Exists(path string) (bool, error) {
	if filepath.Ext(path) == ".db" {
		return vfs.OS{}.Exists(path)
	}
	return d.Mem.Exists(path)
}

// listener gives a pipe the addresses of TCP.
type listener struct {
	net.Listener
	at net.Addr
}

type conn struct {
	net.Conn
	at net.Addr
}

func (l listener) Addr() net.Addr { return l.at }

func (l listener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return conn{c, l.at}, err
}

func (c conn) LocalAddr() net.Addr  { return c.at }
func (c conn) RemoteAddr() net.Addr { return c.at }

func (w *world) client(address string, options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(address), kgo.Dialer(w.network.DialContext), kgo.MetadataMinAge(10 * time.Millisecond),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DisableClientMetrics(),
	}, options...)...)
	w.must(err)
	w.Cleanup(client.Close)
	return client
}

func (w *world) setFilter(filter func(address string, key kmsg.Key) (arrives, answered bool)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.filter = filter
}

// dialFiltered connects through the filter. A lost request or answer ends its connection.
func (w *world) dialFiltered(ctx context.Context, network, address string) (net.Conn, error) {
	node, err := w.network.DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	client, relayed := net.Pipe()
	go func() {
		defer relayed.Close()
		defer node.Close()
		for {
			frame, err := readFrame(relayed)
			if err != nil {
				return
			}
			arrives, answered := true, true
			if w.mu.Lock(); w.filter != nil {
				arrives, answered = w.filter(address, kmsg.Key(binary.BigEndian.Uint16(frame[4:])))
			}
			if w.mu.Unlock(); !arrives {
				return
			}
			_, _ = node.Write(frame) // the read fails too
			if frame, err = readFrame(node); err != nil || !answered {
				return
			}
			_, _ = relayed.Write(frame)
		}
	}()
	return client, nil
}

func readFrame(r io.Reader) ([]byte, error) {
	frame := make([]byte, 4)
	if _, err := io.ReadFull(r, frame); err != nil {
		return nil, err
	}
	frame = append(frame, make([]byte, binary.BigEndian.Uint32(frame))...)
	_, err := io.ReadFull(r, frame[4:])
	return frame, err
}

// mirror returns a Mirror with new clients, as each command has.
func (w *world) mirror(changes ...func(*Config)) *Mirror {
	options := []kgo.Opt{kgo.Dialer(w.dialFiltered), kgo.RetryTimeout(time.Second), kgo.AlwaysRetryEOF()}
	c := Config{
		Source: w.client(sourceAddress, options...), Target: w.client(targetAddress, options...),
		Address: sourceAddress,
		Notify: func(text string) {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.remarks = append(w.remarks, text)
		},
	}
	for _, change := range changes {
		change(&c)
	}
	return New(c)
}

func withoutSource(c *Config) { c.Source = nil }

func only(topics ...string) func(*Config) { return func(c *Config) { c.Topics.Include = topics } }

// copyOnce copies, and fails the test unless the copy is complete.
func (w *world) copyOnce(changes ...func(*Config)) {
	w.Helper()
	m := w.mirror(changes...)
	if err := m.Run(w.ctx, true); err != nil {
		w.Fatalf("%v: %v", err, m.Report().Problems)
	}
}

// start runs a Mirror until stop is called, which returns its error.
func (w *world) start(m *Mirror) (stop func() error) {
	ctx, cancel := context.WithCancel(w.ctx)
	done := make(chan error, 1)
	go func() { done <- m.Run(ctx, false) }()
	stop = sync.OnceValue(func() error {
		cancel()
		return <-done
	})
	w.Cleanup(func() { _ = stop() })
	return stop
}

func (w *world) status(changes ...func(*Config)) *Report {
	w.Helper()
	r, err := w.mirror(changes...).Status(w.ctx)
	w.must(err)
	return r
}

func (w *world) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func (w *world) ok(_ any, err error) {
	w.Helper()
	w.must(err)
}

// want fails the test unless got is printed as the text.
func (w *world) want(what string, got any, text string) {
	w.Helper()
	if printed := fmt.Sprint(got); printed != text {
		w.Errorf("%s: %s, want %s", what, printed, text)
	}
}

// wantText fails the test unless got, as it is printed, contains all parts.
func (w *world) wantText(got any, parts ...string) {
	w.Helper()
	for _, part := range parts {
		if !strings.Contains(fmt.Sprint(got), part) {
			w.Errorf("%q is missing in: %v", part, got)
		}
	}
}

func (w *world) told() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.remarks)
}

// create creates a topic. configs are name=value.
func (w *world) create(at *kgo.Client, topic string, partitions int32, configs ...string) {
	w.Helper()
	values := map[string]*string{}
	for _, c := range configs {
		name, value, _ := strings.Cut(c, "=")
		values[name] = &value
	}
	w.ok(kadm.NewClient(at).CreateTopic(w.ctx, partitions, 1, values, topic))
}

// produce writes each value as a batch, with the value as its key.
func (w *world) produce(by *kgo.Client, topic string, partition int32, values ...string) {
	w.Helper()
	for _, v := range values {
		r := &kgo.Record{Topic: topic, Partition: partition, Key: []byte(v), Value: []byte(v)}
		w.must(by.ProduceSync(w.ctx, r).FirstErr())
	}
}

// transaction begins a transaction at the source, and writes values to partition 0.
func (w *world) transaction(id, topic string, values ...string) (end func(kgo.TransactionEndTry)) {
	w.Helper()
	producer := w.client(sourceAddress, kgo.TransactionalID(id), kgo.TransactionTimeout(15*time.Minute))
	w.must(producer.BeginTransaction())
	w.produce(producer, topic, 0, values...)
	return func(how kgo.TransactionEndTry) {
		w.must(producer.EndTransaction(w.ctx, how))
		synctest.Wait() // for the marker
	}
}

// read returns the committed records of a partition as offset:value.
func (w *world) read(address, topic string, partition int32) (all []string) {
	consumer := w.client(address, kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(200*time.Millisecond),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {partition: kgo.NewOffset().AtStart()}}))
	defer consumer.Close()
	ctx, cancel := context.WithTimeout(w.ctx, time.Second)
	defer cancel()
	for ctx.Err() == nil {
		for _, r := range consumer.PollFetches(ctx).Records() {
			all = append(all, fmt.Sprint(r.Offset, ":", string(r.Value)))
		}
	}
	return all
}

func (w *world) copied(topic string) []string { return w.read(targetAddress, topic, 0) }

// commit commits a group's offset in partition 0, with a leader epoch as consumers do.
func (w *world) commit(at *kgo.Client, group, topic string, offset int64, metadata string) {
	w.Helper()
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: topic, At: offset, LeaderEpoch: 1, Metadata: metadata})
	w.must(kadm.NewClient(at).CommitAllOffsets(w.ctx, group, offsets))
}

// committed returns a group's offset in partition 0 of the target, as offset/epoch/metadata.
func (w *world) committed(group, topic string) string {
	offsets, _ := kadm.NewClient(w.target).FetchOffsets(w.ctx, group)
	if o, ok := offsets.Lookup(topic, 0); ok {
		return fmt.Sprint(o.At, "/", o.LeaderEpoch, "/", o.Metadata)
	}
	return "none"
}

// configs returns the values of some configs of a topic in the target.
func (w *world) configs(name string, wanted ...string) (values []string) {
	all := readConfigs(w.ctx, w.target, []*topic{{name: name}})[name]
	w.must(all.err)
	for _, config := range wanted {
		values = append(values, *all.values[config].Value)
	}
	return values
}

// summary prints the states and lags of a report.
func summary(r *Report) (all []string) {
	for _, t := range r.Topics {
		lag := "?"
		if t.Lag != nil {
			lag = fmt.Sprint(*t.Lag)
		}
		all = append(all, fmt.Sprint(t.Name, ":", t.State, ":", lag))
	}
	return all
}
