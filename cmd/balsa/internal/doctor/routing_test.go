package doctor

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol"
)

// Every broker reports all routes, but only its own connections.
func TestRoutingFindings(t *testing.T) {
	var e examination
	for id := range int32(2) {
		h := &protocol.Health{Node: id, Routing: &protocol.RoutingHealth{Blocked: int(id), Dormant: []string{"why"}}}
		told := &visit{client: new(kgo.Client), checkup: checkup{health: h}}
		e.nodes = append(e.nodes, examinedNode{id: id, visit: told})
	}
	found := e.judgeRouting()
	if len(found) != 2 || found[0].Text != "node 1 has blocked 1 AMQP connection, because a disk is full" ||
		found[0].Status != isFault || found[1].Text != "why" || found[1].Status != isFault {
		t.Errorf("%+v", found)
	}
}
