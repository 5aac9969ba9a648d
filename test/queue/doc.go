// Package queue proves queue mode. Workers, which are real processes with franz-go's share
// consumer, receive messages from a queue. They accept, release, reject and renew them, keep some
// until their locks end, and die. Meanwhile producers write, and workers and nodes are killed,
// paused and started again. Every producer and worker records its confirmed operations. Afterwards
// a Recorder makes a history of these and of the dead-letter topic, and check.Queue checks it:
//
//   - no message is delivered again after a broker has confirmed its acceptance;
//   - no acknowledged message is lost: each was accepted by a worker or is in the dead-letter
//     topic;
//   - no two workers have a lock on the same message at the same time;
//   - every delivery of a message has a delivery count of its own, up to the limit;
//   - every poison message is in the dead-letter topic, with the right delivery count;
//   - no key has more messages in flight, or more deliveries in a second, than its limits allow;
//   - each schedule has sent each tick once.
//
// The queue is fair, and its messages have keys and priorities. -rules=false leaves all that out.
//
// When all messages are done, the topic must use almost no disk space on any replica, also after a
// restart.
//
// TestSQS does the same with clients of Amazon SQS. Their locks do not end with a connection or a
// node. On a FIFO queue each message is also stored once, although senders repeat calls, and
// delivered after the one before it in its group was done.
//
// The TestBacklog tests let ten million messages wait in one partition, and check the memory of the
// nodes and that a message behind them is delivered.
//
// The runs take minutes and need the build tag "queue":
//
//	make queue
//	go test -tags queue ./test/queue -run TestChaos -kills 5 -workers 12 -v
//
// With -seeds, the tests use another cluster, such as Apache Kafka. Then only workers are killed
// and paused:
//
//	go test -tags queue ./test/queue -run TestChaos -v \
//		-seeds 127.0.0.1:9092 -lock 15s -dead-letters=false
package queue
