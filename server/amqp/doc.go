// Package amqp serves clients of RabbitMQ over AMQP 0-9-1. docs/internals/adr/0036-amqp.md has the
// reasons for its design.
//
// It stores nothing. Package routing has the rules for exchanges and declarations. Publishes and
// acknowledgements go through package queue, as those of SQS and the commands do. Deliveries come from
// package push.
//
// # Promises
//
//   - A confirm follows the commit of the message in all its queues (outbox.go).
//   - The messages of a channel reach a queue in order, and before the channel's close-ok.
//   - A delivered message stays locked while its channel lives. If the node cannot keep the lock, or
//     cannot store an acknowledgement, it closes the connection (settle.go).
//   - Consumers and exclusive queues end with their connection, or with its node (sweep.go).
//
// # Goroutines
//
// An idle connection has one goroutine, which reads frames. It runs publishes and acknowledgements
// itself. A method that waits for the cluster runs on a goroutine of its channel, and the channel's
// later methods queue behind it. So one goroutine at a time, the executor, runs a channel's methods.
// A consumer has no goroutine. The writer of a connection and the batchers run only while they
// have work.
//
// # Locks
//
// conn.mu guards the state of a connection and of all its channels, so delivery tags have the order
// of their frames. It also guards their push.Sessions. Server.mu and batcher.mu may be taken after it.
package amqp
