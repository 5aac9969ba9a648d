//go:build kubernetes

package kubernetes

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// outside is a client that is not in Kubernetes. It has only what the Secrets gave it at first.
type outside struct {
	*release
	machine, password string
	roots             *x509.CertPool
	written           int
}

func (r *release) outside() *outside {
	o := &outside{release: r, password: r.secret("balsa-admin", "password"), roots: x509.NewCertPool()}
	o.machine = r.must(r.kubectl("get pod balsa-0 -o jsonpath={.status.hostIP}"))
	o.roots.AppendCertsFromPEM([]byte(r.secret("balsa-ca", `ca\.crt`)))
	return o
}

func (o *outside) client(more ...kgo.Opt) *kgo.Client {
	o.Helper()
	client, err := kgo.NewClient(append(more,
		kgo.SeedBrokers(net.JoinHostPort(o.machine, "31089")), kgo.DialTLSConfig(&tls.Config{RootCAs: o.roots}),
		kgo.SASL(scram.Auth{User: "admin", Pass: o.password}.AsSha512Mechanism()))...)
	o.must("", err)
	return client
}

// writing produces numbered records to the topic orders while a change happens.
func (o *outside) writing(change func()) {
	o.Helper()
	client := o.client(kgo.DefaultProduceTopic("orders"))
	defer client.Close()
	ctx, cancel := context.WithTimeout(o.Context(), 2*patience)
	defer cancel()
	changed, ended := make(chan struct{}), make(chan error, 1)
	go func() {
		for pace := time.Tick(20 * time.Millisecond); ; <-pace {
			number := strconv.Itoa(o.written)
			if err := client.ProduceSync(ctx, kgo.KeyStringRecord(number, number)).FirstErr(); err != nil {
				ended <- err
				return
			}
			o.written++
			select {
			case <-changed:
				ended <- nil
				return
			default:
			}
		}
	}()
	change()
	close(changed)
	o.must("", <-ended)
}

// readAll requires each written record once.
func (o *outside) readAll() {
	o.Helper()
	client := o.client(kgo.ConsumeTopics("orders"))
	defer client.Close()
	ctx, cancel := context.WithTimeout(o.Context(), patience)
	defer cancel()
	seen := map[string]bool{}
	for len(seen) < o.written && ctx.Err() == nil {
		client.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			if seen[string(r.Value)] {
				o.Errorf("record %s comes twice", r.Value)
			}
			seen[string(r.Value)] = true
		})
	}
	if len(seen) != o.written {
		o.Fatalf("read %d of %d records", len(seen), o.written)
	}
	o.Logf("read all %d records", o.written)
}

// get asks for a URL at another address than its host's, as a proxy does. It returns the status.
func get(ctx context.Context, address, url string, roots *x509.CertPool) (string, error) {
	client := http.Client{Transport: &http.Transport{
		DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: roots},
		DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, address)
		},
	}}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", err
	}
	response, err := client.Do(request)
	if err != nil {
		return "", err
	}
	return fmt.Sprint("status ", response.StatusCode), response.Body.Close()
}

// exposeConsole returns an address of the admin port for clients outside.
func (r *release) exposeConsole() string {
	r.Helper()
	r.must(r.kubectl("expose service balsa --name console --type NodePort --port 9292 --target-port admin"))
	address := net.JoinHostPort(r.must(r.kubectl("get pod balsa-0 -o jsonpath={.status.hostIP}")),
		r.must(r.kubectl("get service console -o jsonpath={.spec.ports[0].nodePort}")))
	r.await("status", func() (string, error) { return get(r.Context(), address, "http://localhost/livez", nil) })
	return address
}
