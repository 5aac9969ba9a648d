package kafkaerr

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// recorder is a client that notes its requests.
type recorder []kmsg.Key

func (r *recorder) Request(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	*r = append(*r, kmsg.Key(req.Key()))
	return req.ResponseKind(), nil
}

func TestRetry(t *testing.T) {
	missing, denied := kerr.CoordinatorNotAvailable, kerr.GroupAuthorizationFailed
	dead := &net.OpError{Op: "dial", Err: errors.New("connection refused")}
	once := []kmsg.Key{kmsg.Metadata}
	for name, c := range map[string]struct {
		timeout time.Duration
		answers []error // of all attempts
		want    error
		between []kmsg.Key
	}{
		"answered":     {time.Second, []error{nil}, nil, nil},
		"refused":      {time.Second, []error{denied}, denied, nil},
		"elected":      {time.Second, []error{missing, nil}, nil, once},
		"dead":         {time.Second, []error{dead, nil}, nil, once},
		"moved":        {time.Second, []error{kerr.NotCoordinator, nil}, nil, append(once, kmsg.DescribeGroups)},
		"no timeout":   {0, []error{missing}, missing, nil},
		"timeout ends": {coordinatorBackoff * 3 / 2, []error{dead, missing}, missing, once},
		"context ends": {time.Hour, []error{missing, context.DeadlineExceeded}, missing, once},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			var client recorder
			attempts := 0
			err := RetryCoordinator(ctx, &client, c.timeout, []string{"g"}, func() error {
				err := c.answers[attempts]
				if attempts++; errors.Is(err, context.DeadlineExceeded) {
					<-ctx.Done()
				}
				return err
			})
			if !errors.Is(err, c.want) || attempts != len(c.answers) || !slices.Equal(client, c.between) {
				t.Errorf("%s: %v after %d attempts, with %v between them", name, err, attempts, client)
			}
		})
	}
}

// These two errors of franz-go are not exported, so the test provokes them.
func TestErrorsOfTheClient(t *testing.T) {
	kafka, err := kfake.NewCluster(kfake.NumBrokers(1))
	if err != nil {
		t.Fatal(err)
	}
	defer kafka.Close()
	client, err := kgo.NewClient(kgo.SeedBrokers(kafka.ListenAddrs()...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	_, err = client.Broker(99).Request(t.Context(), kmsg.NewPtrListGroupsRequest())
	if !CoordinatorUnavailable(fmt.Errorf("list the groups: %w", err)) {
		t.Errorf("a broker that has left the metadata: %v is final", err)
	}
	_, err = client.Request(t.Context(), kmsg.NewPtrBrokerHeartbeatRequest())
	if err == nil || CoordinatorUnavailable(err) {
		t.Errorf("a request that the brokers do not serve: %v is not final", err)
	}
}
