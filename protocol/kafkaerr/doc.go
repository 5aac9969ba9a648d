// Package kafkaerr interprets the errors of Kafka requests. It adds the broker's explanation to an
// error code, gives refusals their reasons, recognises denials by ACLs, and retries requests that
// reached an isolated node or a coordinator that fails over.
package kafkaerr
