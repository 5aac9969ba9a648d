package queueing

// NoShard is the shard in the epoch of a share partition that no coordinator has created. The node of an
// exclusive queue creates such a state by itself.
const NoShard = -1
