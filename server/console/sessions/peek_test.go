package sessions

import "testing"

// That holds also at a node that has not seen the session before.
func TestPeekLeavesASessionIdle(t *testing.T) {
	c := newCluster(t)
	token := c.login()
	c.now = c.now.Add(idleTime - 1)
	for n, node := range c.nodes {
		if user, ok := node.Peek(t.Context(), token); !ok || user.Name != "eve" {
			t.Errorf("node %d finds %v, %v", n, user, ok)
		}
	}
	c.now = c.now.Add(1)
	c.expect("after the idle time", token, false)
}
