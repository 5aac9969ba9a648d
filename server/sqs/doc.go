// Package sqs serves the queues of a cluster with the protocol of Amazon SQS, so that the AWS SDKs
// of every language can use them.
//
// A Handler answers the requests of one HTTP port. Package wire decodes them, package sigv4 checks
// their signatures. The queues are those of package queue, which reaches the whole cluster, so
// every node serves every queue. The broker checks the caller's rights, as for Kafka's clients.
//
// # The concepts of SQS in balsa
//
//   - A queue is a topic with cleanup.policy=ack, and the share group with its name. Queue
//     attributes are configs of the two. Tags, and attributes for which balsa has no config, are in
//     the topic config sqs.attributes (extras).
//   - A message is a record. Its message attributes are headers. The header sqs.types has the types
//     of the attributes that are not strings. The message id follows from topic, partition and
//     offset.
//   - A FIFO queue is a queue with a name that ends with .fifo, one partition, share.ordering=key
//     and queue.deduplication. A message's group is its key, its sequence number is its offset.
//   - A standard queue is fair (share.fair). Per-key limits, priorities and long delays are
//     attributes with the names of balsa's configs and headers.
//   - A receipt handle is a queue.Receipt.
//   - A move task is a redrive. Its state is in sqs.attributes, so every node can show and cancel
//     it.
//
// # The way of a message
//
// Handler.ServeHTTP authenticates a request, and call.answer chooses its action. The three actions
// on messages continue like this:
//
//	SendMessage     call.send            queue.Queues.Send    Produce
//	ReceiveMessage  call.receiveMessage  queue.Pool.Receive   ShareFetch
//	DeleteMessage   call.acknowledge     queue.Queues.Settle  ShareAcknowledge
//
// Package queue gives the Kafka request to gateway.Broker.Request. That passes it to
// handler.Dispatcher.Do on the partition's leader. server/sqs.go fills in the functions of Config.
//
// # Limits
//
// Limits bounds the open connections, the bytes of request bodies in memory, and the calls that
// wait for messages. Beyond a limit a client gets an error that its SDK retries.
package sqs
