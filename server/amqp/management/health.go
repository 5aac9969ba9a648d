package management

import (
	"maps"
	"slices"
	"strconv"
)

// A check runs only if the controller has confirmed the node's metadata (API.answer).

func healthy() (any, *refusal) { return object{"status": "ok"}, nil }

// checkServing passes if this node takes connections of AMQP.
func (r *request) checkServing() (any, *refusal) {
	switch n := r.Node(); {
	case n.Fault != "":
		return nil, unavailable("%s", n.Fault)
	case n.AMQPPort == 0:
		return nil, unavailable("this node has no amqp-listen")
	}
	return healthy()
}

// checkLocalAlarms passes if this node's disk takes messages.
func (r *request) checkLocalAlarms() (any, *refusal) {
	if alarm := r.Node().Alarm; alarm != "" {
		return nil, unavailable("%s", alarm)
	}
	return healthy()
}

func (r *request) checkAlive() (any, *refusal) {
	if _, failed := r.checkServing(); failed != nil {
		return nil, failed
	}
	return r.checkLocalAlarms()
}

// checkAlarms passes if every node says that its disk takes messages.
func (r *request) checkAlarms() (any, *refusal) {
	c := r.takeCensus(r.allNodes(), false)
	for _, node := range slices.Sorted(maps.Keys(c.reports)) {
		if alarm := c.reports[node].Alarm; alarm != "" {
			return nil, unavailable("node %d: %s", node, alarm)
		}
	}
	if len(c.silent) > 0 {
		return nil, unavailable("node %d does not answer: see `balsa cluster status`", c.silent[0])
	}
	return healthy()
}

func (r *request) checkPort() (any, *refusal) {
	if port := r.path["port"]; port != strconv.Itoa(int(r.Node().AMQPPort)) {
		return nil, unavailable("%q is not this node's port for AMQP", port)
	}
	return r.checkServing()
}

func (r *request) checkProtocol() (any, *refusal) {
	if name := r.path["protocol"]; !slices.Contains([]string{"amqp", "amqp091", "amqp0-9-1"}, name) {
		return nil, unavailable("no listener for %q: want amqp", name)
	}
	return r.checkServing()
}
