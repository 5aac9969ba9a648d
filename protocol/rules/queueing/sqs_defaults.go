package queueing

// A queue from SQS's CreateQueue has these defaults in place of the broker's.
const (
	SQSVisibilitySeconds = 30
	SQSRetentionSeconds  = 345_600
	SQSMaxInFlight       = 120_000
	SQSMaxDeliveries     = 32767 // without a redrive policy; the most that a broker counts
)
