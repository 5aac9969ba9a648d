// Package network serves Kafka clients. A Listener accepts connections, reads their requests, hands
// them to a handler.Dispatcher, and writes the answers in the order of the requests. ListenerConfig
// bounds the memory and the number of requests per connection, per address and in total. A client
// that exceeds its quota is not read from for a while.
//
// The life of a connection:
//
//  1. Each connection gets a goroutine, so a handshake delays no other client.
//  2. With TLS or SASL the client is a newcomer until it has authenticated (newcomers.go). Newcomers
//     have a timeout, and their number is limited. At that limit, the broker closes the connection
//     that has kept it waiting longest.
//  3. conn.open does the TLS handshake with the current certificate of a tlsfiles.Store.
//  4. handler.Session does SASL. Until that succeeds, only small requests are read, and only
//     ApiVersions and SASL are answered. An unknown user gets the same responses as a known one. A
//     session with an expiry must log in again before it, as the same user (KIP-368).
//     sessions.Logins ends the connection when its user or token is gone.
//  5. The client gets the brokers' addresses for the listener to which it connected. As in Kafka,
//     brokers without that listener are left out.
//  6. Connections with a backlog of small requests get time slices (conn_time_slices.go).
package network
