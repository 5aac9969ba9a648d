// Package sqsheader names the headers that a message of an SQS client has beside its attributes.
package sqsheader

const (
	// Types is a JSON object with the types of the attributes that are not strings. Filters read
	// it.
	Types = "sqs.types"
	// Trace has the system attribute AWSTraceHeader.
	Trace = "sqs.trace"
)
