package initial

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/timers"
	"balsa/protocol/client/operator"
	"balsa/protocol/client/rabbitmq"
)

// ReadDefinitions reads a file that RabbitMQ has exported. It returns nil for an empty path.
// Its users and permissions get a warning only if the node checks logins.
func ReadDefinitions(path string, checksLogins bool) (*rabbitmq.Plan, error) {
	if path == "" {
		return nil, nil //nolint:nilnil // the setting is optional
	}
	file, err := os.Open(path) //nolint:forbidigo // it is configuration, outside the data directory
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	plan, err := rabbitmq.Read(file, rabbitmq.Options{KeepTemporary: true, IgnoreUsers: !checksLogins})
	if err != nil {
		return nil, fmt.Errorf("read the definitions in %s: %w", path, err)
	}
	return plan, nil
}

const (
	importTimeout = 30 * time.Second // for each request
	maxPause      = 30 * time.Second // between two attempts
)

// LoadDefinitions imports a plan, and calls tried after each attempt. It repeats the import while a
// failure may pass, such as that of a queue whose replicas need brokers that have not joined yet.
func LoadDefinitions(ctx context.Context, plan *rabbitmq.Plan, c Config, tried func()) {
	// Any broker passes a change on to the controller.
	cluster := &operator.Cluster{
		Client: c.Client, Broker: func(int32) kmsg.Requestor { return c.Client }, Timeout: importTimeout,
	}
	for pause := time.Second; ctx.Err() == nil; pause = min(2*pause, maxPause) {
		r, err := plan.Import(ctx, cluster, c.Queues, false)
		if err == nil && r.MayPass != "" {
			err = errors.New(r.MayPass)
		}
		if err == nil {
			report(c, r)
			return
		}
		if ctx.Err() == nil {
			c.Logger.Warn("cannot load the AMQP definitions yet, trying again", "err", err)
		}
		tried()
		timers.Sleep(ctx, pause)
	}
}

func report(c Config, r *rabbitmq.Result) {
	c.Logger.Info("loaded the AMQP definitions",
		"exchanges", r.Exchanges, "queues", r.Queues, "bindings", r.Bindings, "policies", r.Policies, "new", r.New)
	for _, text := range r.Changed {
		c.Logger.Warn("the file of AMQP definitions has changed the cluster", "change", text)
	}
	for _, text := range r.LeftOut {
		c.Logger.Warn("left out a part of the AMQP definitions", "part", text)
	}
	for _, text := range r.Notes {
		c.Logger.Warn("the AMQP definitions work differently here", "difference", text)
	}
	for _, text := range r.Failed {
		c.Logger.Error("cannot load one of the AMQP definitions", "err", text)
	}
}
