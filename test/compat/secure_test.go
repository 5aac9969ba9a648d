//go:build compat

package compat

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"balsa/server/auth/clusterca"
	"balsa/test/fixture"
	"balsa/test/harness"
)

// A secure cluster of a release is killed, and comes back with one upgraded node. Then the others
// follow. Its authority, users, ACLs, tokens and keys work as before, and so does the profile.
func TestSecureCluster(t *testing.T) {
	for _, r := range triedSince(t, "0.2") { // the first has no users
		t.Run(r.Version, func(t *testing.T) { upgradeSecure(t, build(t, r.Version)) })
	}
}

func upgradeSecure(t *testing.T, r release) {
	u := &upgrade{fixture.New(t, fixture.Options{Name: "secure"}), r, current(t)}
	u.startSecure()
	u.old("topic", "create", "orders", "salaries", "--partitions", "1")
	_, password, _ := strings.Cut(strings.TrimSpace(u.old("user", "create", "shop", "--save")), "now): ")
	u.old("acl", "add", "--user", "shop", "--allow", "read,write,describe", "--topic", "*")
	u.old("acl", "add", "--user", "shop", "--deny", "write", "--topic", "sal*")
	u.old("produce", "orders", u.file("order", 1, 0), "--as", "shop")
	key := u.old("user", "create-key", "shop")
	token, err := kadm.NewClient(u.clientAs(scram.Auth{
		User: "shop", Pass: password,
	})).CreateDelegationToken(u.Within(timeout), kadm.CreateDelegationToken{})
	u.Must(err)
	look := func() string {
		return u.old("user", "list", "-o", "json") + u.old("acl", "list", "-o", "json") + u.old("user", "list-keys", "-o", "json")
	}
	before := look()

	u.Must(u.Cluster.Close()) // kill -9
	for i, node := range u.Cluster.Nodes {
		if node.Running() {
			u.Must(node.Stop(timeout))
		}
		node.Argv[0] = u.binary
		if !r.last(t) && i+1 < len(u.Cluster.Nodes) {
			continue // an older cluster is upgraded with all nodes stopped
		}
		u.startAll()
		if now := look(); now != before {
			t.Errorf("with %d upgraded nodes the cluster has\n%s\nand had\n%s", i+1, now, before)
		}
	}
	client := u.clientAs(scram.Auth{User: token.TokenID, Pass: base64.StdEncoding.EncodeToString(token.HMAC), IsToken: true})
	u.Must(client.ProduceSync(u.Within(timeout), &kgo.Record{Topic: "orders", Value: []byte("by token")}).FirstErr())
	if err := client.ProduceSync(u.Within(timeout), &kgo.Record{Topic: "salaries"}).FirstErr(); err == nil ||
		!strings.Contains(err.Error(), "AUTHORIZATION") {
		t.Errorf("a write that an ACL denies: %v", err)
	}
	if got := u.new("consume", "orders", "--exit", "--as", "shop"); got != "order-0:0 \nby token\n" {
		t.Errorf("the user reads %q", got)
	}
	u.listQueuesWith(key)
}

// startSecure starts three nodes of the release. Commands connect as the first user.
func (u *upgrade) startSecure() {
	u.Setenv("XDG_CONFIG_HOME", u.Dir) // for the profile
	var err error
	u.Cluster, err = harness.New(harness.Options{Nodes: 3, Dir: u.Dir, Binary: u.release.binary, SQS: true, Flags: []string{"--secure", "--admin-listen", "none"}})
	u.Must(err)
	fixture.Own(u.T, u.Cluster)
	u.Brokers = u.Cluster.Addresses()
	first := u.Cluster.Nodes[0]
	u.Must(first.Start())
	var token string
	u.Eventually("the first node makes an authority", timeout, func(context.Context) error {
		token, err = attempt(u.T, u.Dir, u.release.binary, "cluster", "invite", "--data-dir", first.DataDir)
		return err
	})
	u.Setenv("BALSA_JOIN_TOKEN", strings.TrimSpace(token))
	u.startAll()
	u.Setenv("BALSA_JOIN_TOKEN", "")
}

// startAll starts the nodes that do not run, and waits until the cluster is healthy.
func (u *upgrade) startAll() {
	for _, node := range u.Cluster.Nodes {
		if !node.Running() {
			u.Must(node.Start())
		}
	}
	// Not --wait: the profile may come later.
	u.Eventually("the cluster is healthy", timeout, func(context.Context) error {
		_, err := attempt(u.T, u.Dir, u.release.binary, "cluster", "status", "--nodes", "3", "--brokers", strings.Join(u.Brokers, ","))
		return err
	})
}

// trust returns the TLS settings of a client that knows the cluster's authority.
func (u *upgrade) trust() *tls.Config {
	authority, err := os.ReadFile(clusterca.In(u.Cluster.Nodes[0].DataDir).CAFile())
	u.Must(err)
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(authority)
	return &tls.Config{RootCAs: trusted}
}

func (u *upgrade) clientAs(login scram.Auth) *kgo.Client {
	return u.NewClient(u.Brokers, kgo.DialTLSConfig(u.trust()), kgo.SASL(login.AsSha256Mechanism()))
}

// listQueuesWith signs a request of SQS with the key in the output of `balsa user create-key`.
func (u *upgrade) listQueuesWith(key string) {
	value := func(name string) string { return regexp.MustCompile(name + `='?([^'\s]+)`).FindStringSubmatch(key)[1] }
	const body, signed = "Action=ListQueues", "host;x-amz-date"
	host, now := u.Cluster.Nodes[0].SQS, time.Now().UTC().Format("20060102T150405Z")
	scope := now[:8] + "/eu/sqs/aws4_request"
	canonical := fmt.Sprintf("POST\n/\n\nhost:%s\nx-amz-date:%s\n\n%s\n%x", host, now, signed, sha256.Sum256([]byte(body)))
	signature := []byte("AWS4" + value("AWS_SECRET_ACCESS_KEY"))
	for _, text := range append(strings.Split(scope, "/"), fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", now, scope, sha256.Sum256([]byte(canonical)))) {
		mac := hmac.New(sha256.New, signature)
		mac.Write([]byte(text))
		signature = mac.Sum(nil)
	}
	r, err := http.NewRequestWithContext(u.Within(timeout), http.MethodPost,
		"https://"+host+"/", strings.NewReader(body))
	u.Must(err)
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.Header.Set("X-Amz-Date", now)
	r.Header.Set("Authorization", fmt.Sprintf("AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=%s, Signature=%x", value("AWS_ACCESS_KEY_ID"), scope, signed, signature))
	resp, err := (&http.Transport{TLSClientConfig: u.trust()}).RoundTrip(r)
	u.Must(err)
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		u.Errorf("a request with the access key: %s", resp.Status)
	}
}
