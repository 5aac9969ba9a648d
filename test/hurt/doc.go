// Package hurt sends harmful requests to one node, while another client works. The requests are ten
// times as large as requests that once ended a node, and the node has only 4 GiB of address space.
// It must stay up, refuse or answer each request, and serve the other client. The test logs that
// client's latency relative to a quiet node. Each kind of request is a row in kinds.
//
// TestHurtHandshakes does the same with a thousand connections that never authenticate.
// TestHurtCrowds does it with costly patterns and with many connections to each port; each is a row
// in crowds. TestHurtLimits lets one user reach each limit of package bounds beside another user;
// each is a row in limitCases. TestHurtController floods the controller. TestHurtAMQP has a node and
// two users for each row in amqpCases.
//
// The tests take some minutes, need Linux, and have the build tag "hurt":
//
//	make hurt
//	go test -tags hurt ./test/hurt -run 'TestHurt/uploads' -v
package hurt
