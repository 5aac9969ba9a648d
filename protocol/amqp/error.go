package amqp

import (
	"fmt"
	"strings"
)

// Code is a reply code.
type Code uint16

// The reply codes that balsa uses.
const (
	NoRoute            Code = 312
	ConnectionForced   Code = 320
	AccessRefused      Code = 403
	NotFound           Code = 404
	ResourceLocked     Code = 405
	PreconditionFailed Code = 406
	FrameError         Code = 501
	SyntaxError        Code = 502
	CommandInvalid     Code = 503
	ChannelError       Code = 504
	UnexpectedFrame    Code = 505
	ResourceError      Code = 506
	NotAllowed         Code = 530
	NotImplemented     Code = 540
	InternalError      Code = 541
)

var codeNames = map[Code]string{
	NoRoute: "NO_ROUTE", ConnectionForced: "CONNECTION_FORCED", AccessRefused: "ACCESS_REFUSED",
	NotFound: "NOT_FOUND", ResourceLocked: "RESOURCE_LOCKED", PreconditionFailed: "PRECONDITION_FAILED",
	FrameError: "FRAME_ERROR", SyntaxError: "SYNTAX_ERROR", CommandInvalid: "COMMAND_INVALID",
	ChannelError: "CHANNEL_ERROR", UnexpectedFrame: "UNEXPECTED_FRAME", ResourceError: "RESOURCE_ERROR",
	NotAllowed: "NOT_ALLOWED", NotImplemented: "NOT_IMPLEMENTED", InternalError: "INTERNAL_ERROR",
}

func (c Code) String() string { return codeNames[c] }

// Hard says whether an error closes the connection. The others close only their channel.
func (c Code) Hard() bool { return c == ConnectionForced || c >= FrameError }

// Error is the reason for closing a channel or a connection. Programs search the texts of
// RabbitMQ's errors, so the common errors have its words.
type Error struct {
	Code Code
	Text string
}

// Errorf returns an Error with a formatted text.
func Errorf(code Code, format string, args ...any) *Error {
	return &Error{code, fmt.Sprintf(format, args...)}
}

func (e *Error) Error() string { return e.Code.String() + " - " + e.Text }

// Close returns the fields of the method that reports the error. cause is 0 if no method caused it.
func (e *Error) Close(cause MethodID) Close {
	text := e.Error()
	if len(text) > MaxShortString {
		text = text[:MaxShortString-len("...")] + "..."
	}
	return Close{e.Code, strings.ToValidUTF8(text, "?"), cause}
}
