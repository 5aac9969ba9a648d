package wire

import (
	"fmt"
	"net/http"
)

// Error refuses a request. The errors of SQS are variables of this package, with a general message:
// return one as it is, or With another message. They must not be changed.
type Error struct {
	Type    string // the name in JSON, by which newer SDKs choose the class of their exception
	Code    string // the name in XML; newer SDKs show it as well
	Status  int    // of the HTTP response
	Message string
}

func (e *Error) Error() string { return e.Code + ": " + e.Message }

// With returns the same error with another message.
func (e *Error) With(format string, args ...any) *Error {
	other := *e
	other.Message = fmt.Sprintf(format, args...)
	return &other
}

// Is reports whether the target is the same error, whatever their messages.
func (e *Error) Is(target error) bool {
	other, ok := target.(*Error)
	return ok && other.Type == e.Type
}

// SenderFault reports whether the client must change its request before it tries again.
func (e *Error) SenderFault() bool { return e.Status < http.StatusInternalServerError }

// prefix begins many of the names in XML.
const prefix = "AWS.SimpleQueueService."

// The errors of SQS's actions that balsa returns.
var (
	BatchEntryIdsNotDistinct     = &Error{"BatchEntryIdsNotDistinct", prefix + "BatchEntryIdsNotDistinct", 400, "Two or more batch entries in the request have the same Id."}
	BatchRequestTooLong          = &Error{"BatchRequestTooLong", prefix + "BatchRequestTooLong", 400, "The length of all the messages put together is more than the limit."}
	EmptyBatchRequest            = &Error{"EmptyBatchRequest", prefix + "EmptyBatchRequest", 400, "The batch request doesn't contain any entries."}
	InvalidAttributeName         = &Error{"InvalidAttributeName", "InvalidAttributeName", 400, "The specified attribute doesn't exist."}
	InvalidAttributeValue        = &Error{"InvalidAttributeValue", "InvalidAttributeValue", 400, "A queue attribute value is invalid."}
	InvalidBatchEntryId          = &Error{"InvalidBatchEntryId", prefix + "InvalidBatchEntryId", 400, "A batch entry id can only contain alphanumeric characters, hyphens and underscores. It can be at most 80 letters long."}
	InvalidMessageContents       = &Error{"InvalidMessageContents", "InvalidMessageContents", 400, "Invalid characters found. Valid unicode characters are #x9 | #xA | #xD | #x20 to #xD7FF | #xE000 to #xFFFD | #x10000 to #x10FFFF"}
	MessageNotInflight           = &Error{"MessageNotInflight", prefix + "MessageNotInflight", 400, "The specified message isn't in flight."}
	OverLimit                    = &Error{"OverLimit", "OverLimit", 403, "The maximum number of messages in flight is reached."}
	QueueDoesNotExist            = &Error{"QueueDoesNotExist", prefix + "NonExistentQueue", 400, "The specified queue does not exist."}
	QueueNameExists              = &Error{"QueueNameExists", "QueueAlreadyExists", 400, "A queue already exists with the same name and different attributes."}
	ReceiptHandleIsInvalid       = &Error{"ReceiptHandleIsInvalid", "ReceiptHandleIsInvalid", 404, "The specified receipt handle isn't valid."}
	RequestThrottled             = &Error{"RequestThrottled", "RequestThrottled", 403, "The request was denied due to request throttling."}
	ResourceNotFoundException    = &Error{"ResourceNotFoundException", "ResourceNotFoundException", 404, "One or more specified resources don't exist."}
	TooManyEntriesInBatchRequest = &Error{"TooManyEntriesInBatchRequest", prefix + "TooManyEntriesInBatchRequest", 400, "The batch request contains more entries than permissible."}
	UnsupportedOperation         = &Error{"UnsupportedOperation", prefix + "UnsupportedOperation", 400, "The operation is not supported."}
)

// The errors that every service of AWS has.
var (
	AccessDenied           = &Error{"AccessDeniedException", "AccessDenied", 403, "Access to the resource is denied."}
	InternalError          = &Error{"InternalFailure", "InternalFailure", 500, "The request failed because of an internal error."}
	InvalidAction          = &Error{"InvalidAction", "InvalidAction", 400, "The action is not valid for this endpoint."}
	InvalidParameterValue  = &Error{"InvalidParameterValueException", "InvalidParameterValue", 400, "A value of the request is invalid."}
	MissingParameter       = &Error{"MissingRequiredParameterException", "MissingParameter", 400, "A required parameter of the request is missing."}
	SerializationException = &Error{"SerializationException", "SerializationException", 400, "The request cannot be read."}
	ServiceUnavailable     = &Error{"ServiceUnavailable", "ServiceUnavailable", 503, "The request cannot be answered now. Try again."}
	UnknownOperation       = &Error{"UnknownOperationException", "UnknownOperationException", 404, "The operation is unknown."}
)
