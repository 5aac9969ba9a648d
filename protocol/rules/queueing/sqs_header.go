package queueing

const (
	// SQSTypesHeader is a JSON object with the types of the attributes that are not strings.
	// Filters read it.
	SQSTypesHeader = "sqs.types"
	// SQSTraceHeader has the system attribute AWSTraceHeader.
	SQSTraceHeader = "sqs.trace"
)
