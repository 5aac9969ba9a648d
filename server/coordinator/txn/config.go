package txn

import (
	"errors"
	"fmt"
	"time"
)

// Config holds the coordinator's limits. The names in comments are Kafka's broker configs.
type Config struct {
	MaxTimeout time.Duration // transaction.max.timeout.ms, the highest timeout that a producer may request
	// IDExpiration is transactional.id.expiration.ms: how long after its last use a transactional
	// id without an open transaction is remembered.
	IDExpiration time.Duration
	// IDExpirationCheck is transaction.remove.expired.transaction.cleanup.interval.ms. Kafka's
	// transaction.abort.timed.out.transaction.cleanup.interval.ms has no counterpart, because a
	// transaction is aborted the moment its timeout ends.
	IDExpirationCheck time.Duration
	// MaxWait is how long a request to add partitions waits while the producer's previous
	// transaction is being completed. After that it is answered CONCURRENT_TRANSACTIONS. Without
	// the wait a client would retry at once: it has already been told that the transaction ended.
	// Kafka's brokers wait for the same reason, in steps of add.partitions.to.txn.retry.backoff.ms
	// up to add.partitions.to.txn.retry.backoff.max.ms.
	MaxWait time.Duration
	// MaxWaiting bounds the requests that wait for one transaction.
	MaxWaiting int
}

// DefaultConfig returns Kafka's defaults.
func DefaultConfig() Config {
	return Config{
		MaxTimeout:        15 * time.Minute,
		IDExpiration:      7 * 24 * time.Hour,
		IDExpirationCheck: time.Hour,
		MaxWait:           500 * time.Millisecond,
		MaxWaiting:        1000,
	}
}

// Validate reports every setting that makes no sense.
func (c Config) Validate() error {
	var errs []error
	check := func(ok bool, name string, value any) {
		if !ok {
			errs = append(errs, fmt.Errorf("%s must be positive, is %v", name, value))
		}
	}
	check(c.MaxTimeout >= time.Millisecond, "transaction.max.timeout.ms", c.MaxTimeout)
	check(c.IDExpiration >= time.Millisecond, "transactional.id.expiration.ms", c.IDExpiration)
	check(c.IDExpirationCheck >= time.Millisecond, "transaction.remove.expired.transaction.cleanup.interval.ms", c.IDExpirationCheck)
	check(c.MaxWait >= 0, "the wait for a previous transaction", c.MaxWait)
	check(c.MaxWaiting >= 0, "the number of waiting requests", c.MaxWaiting)
	return errors.Join(errs...)
}
