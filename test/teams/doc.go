// Package teams checks that two teams on one cluster are safe from each other.
//
// Team A does random things through every front end: Kafka's protocol, the commands, SQS, the
// console and the admin port. It has one subset of the rights on team B's topics, and later none.
// Then B's records, counts and deletions must be what they would be without A, and A must not have
// seen a byte that it may not read. Each subset has a pair of teams of its own on the same node.
//
// TestAMQP tries each method of AMQP in turn. It must succeed with the rights that it needs, and
// only with them. TestAMQPOwners checks for whom the broker routes.
//
//	go test -tags e2e ./test/teams -seed 7
//	go test -tags e2e ./test/teams -run 'TestTeams/read\+write$'
//
// BALSA_BINARY names another binary to try.
package teams
