// Package netio sends bulk data over sockets with few system calls, by sendfile or over TLS.
package netio
