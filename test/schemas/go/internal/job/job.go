// Package job is the common part of both clients. The package comment of test/schemas describes
// the arguments.
package job

import (
	"encoding/json"
	"log"
	"os"
	"path/filepath"
	"time"
)

// A Job is the only record of a topic.
type Job struct {
	Topic, Format, Message, Framing string
	Key                             Customer
	Value                           json.RawMessage
}

// Customer is the key of each record.
type Customer struct {
	Name string `avro:"name" json:"name"`
}

// Order is the value in Avro and JSON Schema.
type Order struct {
	ID int64 `avro:"id" json:"id"`
	To struct {
		City string `avro:"city" json:"city"`
	} `avro:"to" json:"to"`
	Tags []string  `avro:"tags" json:"tags"`
	At   time.Time `avro:"at" json:"at"`
	Note *string   `avro:"note" json:"note"`
}

// Order returns the job's value.
func (j Job) Order() *Order {
	var order Order
	Check(json.Unmarshal(j.Value, &order))
	return &order
}

// Arguments has the command line, and the jobs of standard input by topic.
type Arguments struct {
	Brokers, Registry, Descriptors string
	Write                          bool
	Jobs                           map[string]Job
}

// Parse reads the command line and standard input.
func Parse() Arguments {
	a := Arguments{os.Args[1], os.Args[2], os.Args[3], os.Args[4] == "write", map[string]Job{}}
	var jobs []Job
	Check(json.NewDecoder(os.Stdin).Decode(&jobs))
	for _, j := range jobs {
		a.Jobs[j.Topic] = j
	}
	return a
}

// Print reports a decoded record, or the reason why it was not decoded.
func Print(topic string, key, value any, err error) {
	result := map[string]any{"topic": topic, "key": key, "value": value}
	if err != nil {
		result = map[string]any{"topic": topic, "error": err.Error()}
	}
	Check(json.NewEncoder(os.Stdout).Encode(result))
}

// Text returns a file of testdata.
func Text(file string) string { return string(Must(os.ReadFile(filepath.Join("testdata", file)))) }

// Check ends the process on an error.
func Check(err error) {
	if err != nil {
		log.Panic(err)
	}
}

// Must returns the value, or ends the process on an error.
func Must[T any](value T, err error) T {
	Check(err)
	return value
}
