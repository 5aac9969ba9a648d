// Package queue is a client for queues: topics whose messages are received, acknowledged and then
// deleted. It does what the `balsa queue` commands do.
//
//	queues := queue.New(client) // a *kgo.Client
//	_, err := queues.Create(ctx, queue.Spec{Name: "jobs", Visibility: time.Minute})
//	err = queues.Send(ctx, "jobs", &kgo.Record{Value: []byte("resize cat.png")}).FirstErr()
//	messages, err := queues.Receive(ctx, "jobs", queue.ReceiveOptions{Max: 10, Wait: 20 * time.Second})
//	failed := queues.Acknowledge(ctx, messages[0].Receipt)
//
// A queue is a topic with cleanup.policy=ack that is read by share groups (KIP-932). A received
// message is hidden from others until its visibility timeout ends. Its [Receipt] is a word that any
// process can acknowledge the message with. A [Member] keeps receiving and acknowledges with fewer
// requests, for workers. [Queues.Release], [Queues.Reject] and [Queues.Extend] take receipts too. A
// [Pool] is for servers that receive on behalf of many clients.
//
// For jobs there are fair queues ([Spec].Fair), per-key limits ([Limit]), priorities ([High] and
// [Low]),
// delays of years ([Delay]) and [Queues.Cancel].
//
// For Kafka's share consumers a broker releases the received messages when the connection ends. For
// this package balsa's brokers keep them locked until the lock expires; they recognize its members
// by the prefix of their ids. With Kafka's brokers use a Member, in one process.
//
// A Member takes no part in the group's assignment. It fetches from the leaders of all partitions,
// so a process that starts or ends causes no rebalance.
//
// Programs can rely on the names in this comment, and on those that docs/jobs.md,
// docs/queues-reference.md and docs/schedules.md show. All other names may change in any release.
package queue
