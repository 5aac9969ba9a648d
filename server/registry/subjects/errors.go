package subjects

import (
	"fmt"
	"net/http"
)

// Code is an error code of Confluent's API. Its first three digits are the HTTP status.
type Code int

// The codes.
const (
	BadRequest            Code = 400
	NoPath                Code = 404
	NoMethod              Code = 405
	TooLarge              Code = 413
	Denied                Code = 40301
	NoSubject             Code = 40401
	NoVersion             Code = 40402
	NoSchema              Code = 40403
	SubjectDeleted        Code = 40404
	SubjectNotSoftDeleted Code = 40405
	VersionDeleted        Code = 40406
	VersionNotSoftDeleted Code = 40407
	NoConfig              Code = 40408
	NoMode                Code = 40409
	Incompatible          Code = 40901
	InvalidSchema         Code = 42201
	InvalidVersion        Code = 42202
	InvalidConfig         Code = 42203
	InvalidMode           Code = 42204
	NotPermitted          Code = 42205
	Referenced            Code = 42206
	InvalidSubject        Code = 42208
	Unavailable           Code = 50301
)

// Status returns the HTTP status of the code.
func (c Code) Status() int {
	if c > http.StatusNetworkAuthenticationRequired {
		return int(c) / 100
	}
	return int(c)
}

// With returns an error of the code.
func (c Code) With(format string, args ...any) error { return &Error{c, fmt.Sprintf(format, args...)} }

// Error is a refusal, and the body of its response.
type Error struct {
	Code    Code   `json:"error_code"`
	Message string `json:"message"`
}

func (e *Error) Error() string { return e.Message }

func noSubject(name string) error { return NoSubject.With("Subject '%s' not found.", name) }
