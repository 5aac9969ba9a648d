// Package rules checks that a queue's rules hold for all its clients. Its tests have the build tag
// e2e, and run the real binary.
//
// TestRules plays every rule by every way in and every way out, on one partition and on six. Each
// cell has its own queue, and can run alone:
//
//	go test -tags e2e ./test/rules -run 'TestRules/^order$/sqs/amqp/6'
//
// TestSetup creates queues in every way and every pair of ways, and compares their settings.
// TestComplete fails if the product has a flag, config, header or listener that the tables lack.
package rules
