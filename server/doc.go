// Package server runs a broker. It connects the other packages, starts them in order, and stops
// them in order. Decisions about records, groups and the cluster are made in those packages.
//
// open.go has the wiring from top to bottom, and run.go the start and the stop. front_ends.go,
// sqs.go and admin.go open the ports for Kafka clients, SQS clients and administrators.
package server
