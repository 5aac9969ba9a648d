// Command login is the login test of test/clients (see README.md there) with franz-go. With -issue it
// makes the token for OAUTHBEARER and the file with the key that has signed it.
package main

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

const limit = 3 * time.Minute

func main() {
	issueFor := flag.String("issue", "", "only make jwks.json and token for this user, in the directory LOGIN_DIR")
	flag.Parse()
	if *issueFor != "" {
		if err := issue(os.Getenv("LOGIN_DIR"), *issueFor); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	var all sync.WaitGroup
	var failed sync.Once
	code := 0
	for _, mechanism := range flag.Args() {
		all.Go(func() {
			if err := run(ctx, mechanism); err != nil {
				fmt.Printf("FAIL franz-go %s: %v\n", mechanism, err)
				failed.Do(func() { code = 1 })
				return
			}
			fmt.Printf("PASS franz-go %s\n", mechanism)
		})
	}
	all.Wait()
	os.Exit(code)
}

// run writes records until the file stop appears, and then reads them again.
func run(ctx context.Context, mechanism string) error {
	dir, topic := os.Getenv("LOGIN_DIR"), "login-franz-go-"+strings.ToLower(mechanism)
	login, err := mechanismOf(ctx, mechanism)
	if err != nil {
		return err
	}
	client, err := connect(login, kgo.DefaultProduceTopic(topic), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().AtStart()}}))
	if err != nil {
		return err
	}
	defer client.Close()
	written := 0
	for !exists(dir, "stop") {
		if err := client.ProduceSync(ctx, kgo.StringRecord(strconv.Itoa(written))).FirstErr(); err != nil {
			return fmt.Errorf("write record %d: %w", written, err)
		}
		if written++; written == 1 {
			if err := os.WriteFile(filepath.Join(dir, "ready-"+topic), nil, 0o600); err != nil {
				return err
			}
		}
		time.Sleep(50 * time.Millisecond)
	}
	for read := 0; read < written; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err0(); err != nil {
			return fmt.Errorf("after %d of %d records: %w", read, written, err)
		}
		for _, r := range fetches.Records() {
			if string(r.Value) != strconv.Itoa(read) {
				return fmt.Errorf("record %d is %s", read, r.Value)
			}
			read++
		}
	}
	return nil
}

func exists(dir, name string) bool {
	_, err := os.Stat(filepath.Join(dir, name))
	return err == nil
}

func connect(login sasl.Mechanism, options ...kgo.Opt) (*kgo.Client, error) {
	ca, err := os.ReadFile(os.Getenv("LOGIN_CA"))
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(ca) {
		return nil, errors.New("LOGIN_CA has no certificate")
	}
	return kgo.NewClient(append(options,
		kgo.SeedBrokers(strings.Split(os.Getenv("LOGIN_BROKERS"), ",")...), kgo.SASL(login),
		kgo.DialTLSConfig(&tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}))...)
}

// mechanismOf returns a mechanism by its name. TOKEN is SCRAM with a delegation token, which the user
// makes first.
func mechanismOf(ctx context.Context, name string) (sasl.Mechanism, error) {
	user, password := os.Getenv("LOGIN_USER"), os.Getenv("LOGIN_PASSWORD")
	switch name {
	case "PLAIN":
		return plain.Auth{User: user, Pass: password}.AsMechanism(), nil
	case "SCRAM-SHA-256":
		return scram.Auth{User: user, Pass: password}.AsSha256Mechanism(), nil
	case "SCRAM-SHA-512":
		return scram.Auth{User: user, Pass: password}.AsSha512Mechanism(), nil
	case "OAUTHBEARER":
		token, err := os.ReadFile(filepath.Join(os.Getenv("LOGIN_DIR"), "token"))
		return oauth.Auth{Token: string(token)}.AsMechanism(), err
	case "TOKEN":
		client, err := connect(scram.Auth{User: user, Pass: password}.AsSha256Mechanism())
		if err != nil {
			return nil, err
		}
		defer client.Close()
		token, err := kadm.NewClient(client).CreateDelegationToken(ctx, kadm.CreateDelegationToken{MaxLifetime: time.Hour})
		if err != nil {
			return nil, fmt.Errorf("create a delegation token: %w", err)
		}
		return scram.Auth{User: token.TokenID, Pass: base64.StdEncoding.EncodeToString(token.HMAC), IsToken: true}.AsSha256Mechanism(), nil
	}
	return nil, fmt.Errorf("unknown mechanism %s", name)
}

// issue makes a key, the set of keys for the brokers (jwks.json) and a token for a user.
func issue(dir, user string) error {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	public := jose.JSONWebKey{Key: &key.PublicKey, KeyID: "1", Algorithm: string(jose.ES256), Use: "sig"}
	keys, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{public}})
	if err != nil {
		return err
	}
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: jose.JSONWebKey{Key: key, KeyID: "1"}}, nil)
	if err != nil {
		return err
	}
	now := time.Now()
	token, err := jwt.Signed(signer).Claims(map[string]any{
		"iss": "test", "aud": "balsa", "sub": user, "iat": now.Unix(), "exp": now.Add(time.Hour).Unix(), "scope": "kafka",
	}).Serialize()
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, "token"), []byte(token), 0o600); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "jwks.json"), keys, 0o600)
}
