// Package queueing has the rules about queued messages on which brokers, front ends and clients
// must agree:
//   - headers for delays, priorities and SQS, and message ids;
//   - the partition of a message, and what a full queue does;
//   - the headers of a dead letter, and the policy by which a queue accepts dead letters;
//   - how lag is counted, and the requests for the states of messages and for recent activity.
package queueing
