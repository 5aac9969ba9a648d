package queueing

// MarksLevel is the level of queue.version at which all brokers store that a receipt is spent, and
// that a message is cancelled or promoted. They also know tagged.Groups.
const MarksLevel = 6

// SourcesLevel is the level of queue.version at which all brokers store the sources of a queue's settings apart.
const SourcesLevel = 7
