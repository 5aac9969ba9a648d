// Package amqp compares balsa's AMQP 0-9-1 front end with RabbitMQ. The transcripts in testdata hold
// RabbitMQ's answers; package amqpscript describes their format.
//
//	go test ./test/amqp -tags e2e                                                # three nodes of balsa
//	go test ./test/amqp -tags e2e -run Situations/prefetch -addr localhost:5672  # one file, running brokers
//	RABBITMQ=PREFIX go test ./test/amqp -tags rabbitmq -run TestRabbitMQ         # add -update to record
//
// The situations leave their queues and exchanges behind.
package amqp
