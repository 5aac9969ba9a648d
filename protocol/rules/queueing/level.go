package queueing

// MarksLevel is the level of queue.version at which all brokers store that a receipt is spent, and
// that a message is cancelled or promoted. They also know tagged.Groups. Below it:
//   - A group that is added later can still get a cancelled message.
//   - The receipt of a nacked message is void only during the nack's delay.
//   - If the node of AMQP's single active consumer is killed, the next one takes over after 15 s.
//   - An interrupted deletion of a queue can leave configs of groups behind.
const MarksLevel = 6

// SourcesLevel is the level of queue.version at which all brokers store the sources of a queue's
// settings apart. Below it:
//   - An alteration is forgotten once a policy has the same value, or an operator policy lowers it.
//     It cannot lift a policy's time to live.
//   - An auto-delete queue goes with its last AMQP consumer, even if it has other workers.
//   - A new virtual host can get a prefix that covers another one.
//   - The backup stores all metadata with each change.
//   - The topic configs that Kafka 4.0 has removed, or 4.4 has added, are refused.
const SourcesLevel = 7
