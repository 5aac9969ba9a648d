// Package archive tests the archive against real stores on loopback. `make archive` runs it.
package archive
