// Package filter decides by the headers and the key of a record whether a share group wants it.
//
// A Policy is written in JSON, in the grammar of Amazon SNS's filter policies on message attributes:
//
//	{"store": ["berlin", {"prefix": "ro"}], "price": [{"numeric": [">", 0, "<=", 100]}]}
//
// Each name is the name of a header, or Key for the record's key. A policy matches a record if all
// its names match. A name matches if at least one of its conditions holds. If a record has a header
// several times, one matching value is enough. Likewise for the elements of a value that is a JSON
// list (String.Array in SNS). "$or" has a list of policies: at least one of them must match.
// The conditions:
//
//	"text"                          the value is this text
//	100                             the value is this number, in decimal digits
//	null                            the header has no value, or its list has the element null
//	{"prefix": "text"}              the value begins with this text
//	{"suffix": "text"}              the value ends with this text
//	{"equals-ignore-case": "text"}  the value is this text, in upper or lower case
//	{"anything-but": ["text", 9]}   the value is none of these
//	{"anything-but": {...}}         the value does not meet this condition, which must have a text
//	{"numeric": [">", 0, "<", 9]}   the value is a number in this range
//	{"exists": true}                the record has this header; false: it does not have it
//	{"cidr": "10.0.0.0/24"}         the value is an IP address in this network
//	{"pattern": "order.*.#"}        the value matches a topic pattern of RabbitMQ: words are
//	                                separated by dots, * is one word, # is any number of words
//
// SNS has all of these conditions except pattern. A Policy does not change, so goroutines can share
// it. Matching allocates no memory, except for cidr and lists.
package filter
