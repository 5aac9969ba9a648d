package management

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"balsa/protocol/amqp"
)

type handler func(*request) (any, *refusal)

// routes has the paths below /api. A segment with a colon is a variable. http.ServeMux cannot match
// them, because it takes the virtual host %2F for the end of a path.
var routes = []struct {
	path   string
	answer handler
}{
	{"overview", (*request).overview},
	{"whoami", (*request).whoami},
	{"cluster-name", (*request).clusterName},
	{"nodes", (*request).nodes},
	{"nodes/:node", (*request).node},
	{"nodes/:node/memory", (*request).nodeMemory},
	{"federation-links", (*request).federationLinks},
	{"connections", (*request).connections},
	{"consumers", (*request).consumers},
	{"consumers/:vhost", (*request).consumers},
	{"policies", (*request).policies},
	{"policies/:vhost", (*request).policies},
	{"operator-policies", (*request).operatorPolicies},
	{"operator-policies/:vhost", (*request).operatorPolicies},
	{"vhosts", (*request).vhosts},
	{"vhosts/:vhost", (*request).vhost},
	{"vhosts/:vhost/connections", (*request).connections},
	{"queues", (*request).queues},
	{"queues/detailed", (*request).queues},
	{"queues/:vhost", (*request).queues},
	{"queues/:vhost/:queue", (*request).queue},
	{"queues/:vhost/:queue/bindings", (*request).bindings},
	{"exchanges", (*request).exchanges},
	{"exchanges/:vhost", (*request).exchanges},
	{"exchanges/:vhost/:exchange", (*request).exchange},
	{"exchanges/:vhost/:source/bindings/source", (*request).bindings},
	{"exchanges/:vhost/:exchange/bindings/destination", (*request).bindings},
	{"bindings", (*request).bindings},
	{"bindings/:vhost", (*request).bindings},
	{"bindings/:vhost/e/:source/q/:queue", (*request).bindings},
	{"bindings/:vhost/e/:source/e/:exchange", (*request).bindings},
	{"aliveness-test/:vhost", (*request).checkAlive},
	{"healthchecks/node", (*request).checkAlive},
	{"health/checks/alarms", (*request).checkAlarms},
	{"health/checks/local-alarms", (*request).checkLocalAlarms},
	{"health/checks/virtual-hosts", (*request).checkServing},
	{"health/checks/is-in-service", (*request).checkServing},
	{"health/checks/ready-to-serve-clients", (*request).checkServing},
	{"health/checks/port-listener/:port", (*request).checkPort},
	{"health/checks/protocol-listener/:protocol", (*request).checkProtocol},
}

// remedies tell what to use in place of the other routes. The first one that matches the beginning of
// a path holds.
var remedies = []struct{ path, text string }{
	{"queues/:vhost/:queue/contents", "use `balsa queue purge`"},
	{"queues/:vhost/:queue/get", "use `balsa queue peek` or `balsa queue receive`"},
	{"queues", "declare it over AMQP, or use `balsa queue create` and `balsa queue delete`"},
	{"exchanges/:vhost/:exchange/publish", "publish over AMQP, or use `balsa queue send`"},
	{"exchanges", "use `balsa exchange create` and `balsa exchange delete`"},
	{"bindings", "use `balsa exchange bind` and `balsa exchange unbind`"},
	{"vhosts/:vhost/permissions", "use `balsa acl`"},
	{"vhosts", "every virtual host exists; use `balsa acl` to give it to a team"},
	{"definitions", "use `balsa import rabbitmq`"},
	{"policies", "use `balsa policy`"},
	{"operator-policies", "use `balsa policy`"},
	{"users", "use `balsa user`"},
	{"permissions", "use `balsa acl`"},
	{"topic-permissions", "use `balsa acl`"},
	{"vhost-limits", "see `balsa server --help` for the limits of each user"},
	{"user-limits", "see `balsa server --help` for the limits of each user"},
	{"channels", "use `balsa queue describe`, or the console's list of clients"},
	{"connections", "use the console's list of clients"},
	{"nodes", "use `balsa cluster status`"},
	{"health", "use `balsa doctor`, or /readyz at the admin port"},
	{"feature-flags", "use `balsa cluster status`"},
	{"rebalance", "use `balsa cluster rebalance`"},
}

// findRoute returns the handler of a request, and the variables in its path.
func findRoute(method, escapedPath string) (handler, map[string]string, *refusal) {
	rest, ok := strings.CutPrefix(escapedPath, "/api/")
	if !ok {
		return nil, nil, refuse(http.StatusNotFound, "this port has only /api/: the console is at the admin port")
	}
	segments := strings.Split(strings.TrimRight(rest, "/"), "/")
	for i, s := range segments {
		var err error
		if segments[i], err = url.PathUnescape(s); err != nil || len(segments[i]) > amqp.MaxShortString {
			return nil, nil, refuse(http.StatusBadRequest, "a name has up to %d bytes", amqp.MaxShortString)
		}
	}
	status := http.StatusMethodNotAllowed
	if method == http.MethodGet || method == http.MethodHead {
		for _, route := range routes {
			if variables, more, ok := match(route.path, segments); ok && !more {
				return route.answer, variables, nil
			}
		}
		// 404 would say that the thing does not exist, and rabbitmqadmin does not print the reason of 501.
		status = http.StatusBadRequest
	}
	remedy := "see `balsa --help`"
	for _, r := range slices.Backward(remedies) {
		if _, _, ok := match(r.path, segments); ok {
			remedy = r.text
		}
	}
	return nil, nil, refuse(status, "balsa has only the reading half of RabbitMQ's API, without this route: %s", remedy)
}

// match matches the beginning of a path. more says that the path has further segments.
func match(pattern string, segments []string) (variables map[string]string, more, ok bool) {
	wanted := strings.Split(pattern, "/")
	if len(wanted) > len(segments) {
		return nil, false, false
	}
	variables = map[string]string{}
	for i, w := range wanted {
		if name, isVariable := strings.CutPrefix(w, ":"); isVariable {
			variables[name] = segments[i]
		} else if w != segments[i] {
			return nil, false, false
		}
	}
	return variables, len(segments) > len(wanted), true
}
