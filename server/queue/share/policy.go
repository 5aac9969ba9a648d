package share

// Policy holds the current settings of a group. They may change from one call to the next.
type Policy struct {
	LockMs        int64 // share.record.lock.duration.ms
	DeliveryLimit int16 // share.delivery.count.limit; 0: no limit
	MaxLocks      int   // share.partition.max.record.locks: records that may be Acquired at a time
	DeadLetters   bool  // errors.deadletterqueue.topic.name is set: records that are given up become Archiving
	Renew         bool  // share.renew.acknowledge.enable
	Ordered       bool  // share.ordering=key
}
