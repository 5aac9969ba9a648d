package connect

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/client/operator"
)

// Operator returns the cluster behind a client of this connection.
func (c *Connection) Operator(client *kgo.Client) *operator.Cluster {
	return &operator.Cluster{
		Client: client, Broker: func(id int32) kmsg.Requestor { return client.Broker(int(id)) },
		Timeout: c.Timeout, Failover: c.Timeout, Reason: DialReason,
	}
}

// Operate is like Kafka, for the operations that the commands share with the console.
func (c *Connection) Operate(ctx context.Context) (cluster *operator.Cluster, limited context.Context, done func(), err error) {
	client, limited, done, err := c.Kafka(ctx)
	if err != nil {
		return nil, nil, nil, err
	}
	return c.Operator(client), limited, done, nil
}
