package queueing

import "strings"

// FifoSuffix ends the names of FIFO queues.
const FifoSuffix = ".fifo"

// IsFifo says whether the name of a queue promises order and deduplication, as in SQS.
func IsFifo(queue string) bool { return strings.HasSuffix(queue, FifoSuffix) }

// ImpliedConfigs returns the configs that a new queue and its own group get because of the queue's
// name, whoever creates it. The caller may change the maps.
func ImpliedConfigs(queue string) (topic, group map[string]string) {
	if IsFifo(queue) {
		return map[string]string{"queue.deduplication": "id"}, map[string]string{"share.ordering": "key"}
	}
	return map[string]string{}, map[string]string{}
}
