// Package admin serves the admin port of a node over HTTP: probes for systemd, Kubernetes and
// compose files, metrics for Prometheus, profiles, and the pages of other packages. It knows nothing
// of the broker; package server passes it what the pages show.
//
// Every page has a limit of connections, and none holds up a stop: the contexts of its requests end
// when the server shuts down.
package admin
