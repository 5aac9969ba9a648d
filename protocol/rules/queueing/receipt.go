package queueing

import "errors"

// ErrSpent ends the error of package share for a receipt whose message was released with it.
var ErrSpent = errors.New("was released with this receipt")
