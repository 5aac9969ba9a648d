// Package stores starts real object stores on loopback for a test, and has a proxy that makes them
// fail. `make archive` installs the programs. A store ends with its test.
package stores

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"balsa/internal/timers"
	"balsa/server/platform/store"
	"balsa/test/harness"
)

const (
	bucket    = "balsa"
	region    = "us-east-1"
	accessKey = "BALSATESTKEY"
	secretKey = "balsa-test-secret"
	// startLimit is how long a store may take until it accepts its first object.
	startLimit = 2 * time.Minute
)

// Store is a running store with an empty archive.
type Store struct {
	// Location is s3://bucket/prefix, or a folder.
	Location string
	// Endpoint is the URL of the store, or "" for a folder.
	Endpoint string
	// Env has NAME=value for a process that uses the store. It has the credentials and the region,
	// hides the machine's AWS settings, and switches the look-up of instance metadata off.
	Env []string
}

// Kind is a kind of store, and the function that starts one.
type Kind struct {
	Name  string
	Start func(testing.TB) Store
}

// Kinds returns all kinds of stores.
func Kinds() []Kind {
	return []Kind{{"folder", Folder}, {"seaweedfs", SeaweedFS}, {"versitygw", VersityGW}}
}

// Config returns the settings for store.Open, which also needs Setenv.
func (s Store) Config() store.Config { return store.Config{Location: s.Location, Endpoint: s.Endpoint} }

// Setenv sets Env in this process until the test ends. The test cannot be parallel then.
func (s Store) Setenv(t testing.TB) {
	for _, variable := range s.Env {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
}

func environment() []string {
	return []string{
		"AWS_ACCESS_KEY_ID=" + accessKey, "AWS_SECRET_ACCESS_KEY=" + secretKey, "AWS_REGION=" + region,
		"AWS_EC2_METADATA_DISABLED=true", "AWS_SHARED_CREDENTIALS_FILE=" + os.DevNull, "AWS_CONFIG_FILE=" + os.DevNull,
		"AWS_SESSION_TOKEN=", "AWS_PROFILE=", "AWS_CA_BUNDLE=", "AWS_ENDPOINT_URL=", "AWS_ENDPOINT_URL_S3=",
		"AWS_WEB_IDENTITY_TOKEN_FILE=", "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI=", "AWS_CONTAINER_CREDENTIALS_FULL_URI=",
	}
}

// Folder returns a folder that does not exist yet, in a parent that does.
func Folder(t testing.TB) Store {
	return Store{Location: filepath.Join(t.TempDir(), "archive"), Env: environment()}
}

// SeaweedFS starts the program that $WEED names, or else the one in .bin.
func SeaweedFS(t testing.TB) Store {
	t.Helper()
	return SeaweedFSIn(t, t.TempDir())
}

// SeaweedFSIn is SeaweedFS with its files in dir.
func SeaweedFSIn(t testing.TB, dir string) Store {
	t.Helper()
	ports := freePorts(t, 8)
	identities := fmt.Sprintf(`{"identities": [{"name": "balsa", "actions": ["Admin", "Read", "Write", "List"],
		"credentials": [{"accessKey": %q, "secretKey": %q}]}]}`, accessKey, secretKey)
	if err := os.WriteFile(filepath.Join(dir, "s3.json"), []byte(identities), 0o600); err != nil {
		t.Fatal(err)
	}
	args := []string{
		"-logtostderr", "server", "-dir=" + dir, "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false",
		"-master.peers=none", "-master.volumeSizeLimitMB=1024", "-volume.max=100", "-volume.minFreeSpace=100MiB",
		"-s3", "-s3.config=s3.json", "-s3.port.iceberg=0", "-s3.localSocket=s3.sock", "-filer.localSocket=filer.sock",
	}
	for i, part := range []string{"s3", "master", "volume", "filer"} {
		args = append(args, fmt.Sprintf("-%s.port=%d", part, ports[2*i]), fmt.Sprintf("-%s.port.grpc=%d", part, ports[2*i+1]))
	}
	// It ignores TMPDIR for the sockets of gRPC, and cannot remove them when it is killed.
	t.Cleanup(func() {
		for _, port := range ports {
			sockets, _ := filepath.Glob(fmt.Sprintf("/tmp/seaweedfs-*-%d.sock", port))
			for _, socket := range sockets {
				_ = os.Remove(socket)
			}
		}
	})
	return start(t, dir, ports[0], program(t, "WEED", "seaweedfs-*/bin/weed"), args...)
}

// VersityGW starts the program that $VERSITYGW names, or else the one in .bin.
func VersityGW(t testing.TB) Store {
	t.Helper()
	dir, port := t.TempDir(), freePorts(t, 1)[0]
	// With a sidecar folder it needs no extended attributes, which not all file systems have.
	objects, sidecar := t.TempDir(), t.TempDir()
	return start(t, dir, port, program(t, "VERSITYGW", "versitygw-*/versitygw"),
		"--port", fmt.Sprint("127.0.0.1:", port), "--access", accessKey, "--secret", secretKey, "--region", region,
		"--quiet", "--keep-alive", "posix", "--sidecar", sidecar, objects)
}

func freePorts(t testing.TB, n int) []int {
	t.Helper()
	ports, err := harness.FreePorts(n)
	if err != nil {
		t.Fatal(err)
	}
	return ports
}

func program(t testing.TB, variable, pattern string) string {
	t.Helper()
	if name := os.Getenv(variable); name != "" {
		return name
	}
	root, err := harness.Root()
	if err != nil {
		t.Fatal(err)
	}
	found, _ := filepath.Glob(filepath.Join(root, ".bin", pattern))
	if len(found) == 0 {
		t.Fatalf("there is no .bin/%s: run `make archive`, or set %s", pattern, variable)
	}
	return found[len(found)-1]
}

// start runs a store in dir until the test ends, and waits until its bucket accepts objects.
func start(t testing.TB, dir string, port int, name string, args ...string) Store {
	t.Helper()
	output, err := os.Create(filepath.Join(dir, "output"))
	if err != nil {
		t.Fatal(err)
	}
	defer output.Close()
	cmd := exec.Command(name, args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, output, output
	cmd.Env = []string{"HOME=" + dir, "TMPDIR=" + dir, "AWS_EC2_METADATA_DISABLED=true"}
	cmd.SysProcAttr = &syscall.SysProcAttr{}
	endWithParent(cmd.SysProcAttr)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	running, ended := context.WithCancel(context.Background())
	go func() { // ends with the process
		_ = cmd.Wait()
		ended()
	}()
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		<-running.Done()
		if text, _ := os.ReadFile(output.Name()); t.Failed() {
			t.Logf("the last output of %s:\n%s", name, text[max(0, len(text)-3000):])
		}
	})
	ctx, cancel := context.WithTimeout(running, startLimit)
	defer cancel()
	address := fmt.Sprint("127.0.0.1:", port)
	for err = prepare(ctx, address); err != nil; err = prepare(ctx, address) {
		if !timers.Sleep(ctx, 100*time.Millisecond) {
			t.Fatalf("%s did not start: %v", name, err)
		}
	}
	return Store{Location: "s3://" + bucket + "/archive", Endpoint: "http://" + address, Env: environment()}
}

func newClient(address string) (*minio.Client, error) {
	return minio.New(address, &minio.Options{
		Creds: credentials.NewStaticV4(accessKey, secretKey, ""), Region: region, MaxRetries: 1,
		Transport: &http.Transport{DisableKeepAlives: true},
	})
}

// prepare creates the bucket, and an object beside the archive.
func prepare(ctx context.Context, address string) error {
	client, err := newClient(address)
	if err != nil {
		return err
	}
	err = client.MakeBucket(ctx, bucket, minio.MakeBucketOptions{})
	if err != nil && !strings.HasPrefix(minio.ToErrorResponse(err).Code, "BucketAlready") {
		return err
	}
	_, err = client.PutObject(ctx, bucket, "ready", strings.NewReader("yes"), 3, minio.PutObjectOptions{DisableContentSha256: true})
	return err
}
