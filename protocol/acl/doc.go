// Package acl decides who may do what, by the rules of Kafka's StandardAuthorizer. It is pure: it
// knows neither requests nor connections.
//
// A Binding allows or denies an operation on a resource to a principal. A Set is an immutable
// collection of bindings. An Authorizer decides with a Set, a list of super users, and a default
// for resources without any binding.
package acl
