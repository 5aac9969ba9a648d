// Command login is the login test of test/clients (see README.md there) with IBM/sarama.
package main

import (
	"crypto/sha256"
	"crypto/sha512"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/IBM/sarama"
	"github.com/xdg-go/scram"
)

const limit = 3 * time.Minute

func main() {
	var all sync.WaitGroup
	failed := make(chan struct{}, len(os.Args))
	for _, mechanism := range os.Args[1:] {
		all.Go(func() {
			if err := run(mechanism); err != nil {
				fmt.Printf("FAIL sarama %s: %v\n", mechanism, err)
				failed <- struct{}{}
				return
			}
			fmt.Printf("PASS sarama %s\n", mechanism)
		})
	}
	all.Wait()
	if len(failed) > 0 {
		os.Exit(1)
	}
}

// run writes records until the file stop appears, and then reads them again.
func run(mechanism string) error {
	dir, topic := os.Getenv("LOGIN_DIR"), "login-sarama-"+strings.ToLower(mechanism)
	c, err := config(mechanism)
	if err != nil {
		return err
	}
	client, err := sarama.NewClient(strings.Split(os.Getenv("LOGIN_BROKERS"), ","), c)
	if err != nil {
		return fmt.Errorf("connect: %w", err)
	}
	defer client.Close()
	producer, err := sarama.NewSyncProducerFromClient(client)
	if err != nil {
		return err
	}
	written := 0
	for _, err := os.Stat(filepath.Join(dir, "stop")); err != nil; _, err = os.Stat(filepath.Join(dir, "stop")) {
		record := &sarama.ProducerMessage{Topic: topic, Value: sarama.StringEncoder(strconv.Itoa(written))}
		if _, _, err := producer.SendMessage(record); err != nil {
			return fmt.Errorf("write record %d: %w", written, err)
		}
		if written++; written == 1 {
			if err := os.WriteFile(filepath.Join(dir, "ready-"+topic), nil, 0o600); err != nil {
				return err
			}
		}
		time.Sleep(50 * time.Millisecond)
	}
	consumer, err := sarama.NewConsumerFromClient(client)
	if err != nil {
		return err
	}
	partition, err := consumer.ConsumePartition(topic, 0, sarama.OffsetOldest)
	if err != nil {
		return fmt.Errorf("read: %w", err)
	}
	end := time.After(limit)
	for read := range written {
		select {
		case r := <-partition.Messages():
			if string(r.Value) != strconv.Itoa(read) {
				return fmt.Errorf("record %d is %s", read, r.Value)
			}
		case <-end:
			return fmt.Errorf("only %d of %d records after %v", read, written, limit)
		}
	}
	return nil
}

func config(mechanism string) (*sarama.Config, error) {
	ca, err := os.ReadFile(os.Getenv("LOGIN_CA"))
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	c := sarama.NewConfig()
	c.Version = sarama.MaxVersion
	c.Producer.RequiredAcks, c.Producer.Idempotent, c.Net.MaxOpenRequests = sarama.WaitForAll, true, 1
	c.Producer.Return.Successes = true
	c.Producer.Retry.Max, c.Metadata.Retry.Max = 100, 100
	c.Net.TLS.Enable, c.Net.TLS.Config = true, &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}
	c.Net.SASL.Enable, c.Net.SASL.Mechanism = true, sarama.SASLMechanism(mechanism)
	c.Net.SASL.User, c.Net.SASL.Password = os.Getenv("LOGIN_USER"), os.Getenv("LOGIN_PASSWORD")
	switch mechanism {
	case sarama.SASLTypeSCRAMSHA256:
		c.Net.SASL.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &scramClient{hash: sha256.New} }
	case sarama.SASLTypeSCRAMSHA512:
		c.Net.SASL.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &scramClient{hash: sha512.New} }
	case sarama.SASLTypeOAuth:
		c.Net.SASL.TokenProvider = tokenFile(filepath.Join(os.Getenv("LOGIN_DIR"), "token"))
	}
	return c, nil
}

// scramClient is what sarama's documentation advises.
type scramClient struct {
	*scram.ClientConversation
	hash scram.HashGeneratorFcn
}

func (c *scramClient) Begin(user, password, authorizationID string) error {
	client, err := c.hash.NewClient(user, password, authorizationID)
	if err != nil {
		return err
	}
	c.ClientConversation = client.NewConversation()
	return nil
}

type tokenFile string

func (f tokenFile) Token() (*sarama.AccessToken, error) {
	token, err := os.ReadFile(string(f))
	return &sarama.AccessToken{Token: string(token)}, err
}
