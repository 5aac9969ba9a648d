// Package eos proves exactly-once processing. Workers, which are real processes, read a topic of
// numbered records and transform each. They write the output and their progress in one transaction
// (consume-transform-produce, KIP-447). Meanwhile workers are killed, or paused until they are
// zombies. The nodes that coordinate the group or the transactions, or lead the partitions, are
// killed and paused as well. Some transactions are aborted on purpose. Afterwards the output that
// is read with read_committed must have each input exactly once, in order, and no transaction may
// be open. The faults pause while the workers make no progress (pacer). If there is no progress
// without faults either, the run fails, and prints the members of the group with their partitions.
//
// The run also proves that the check can fail: the same output, read without isolation, must have
// the aborted copies.
//
// The rules are check.CopiedInOrder. The run takes minutes and needs the build tag "eos":
//
//	make eos
//	go test -tags eos ./test/eos -records 100000 -v
//	go test -tags eos ./test/eos -seeds 127.0.0.1:9092 -v    # another cluster, such as Apache Kafka; only workers suffer
package eos
