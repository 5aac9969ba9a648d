package server

import (
	"net"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/queue"
	"balsa/server/access"
	"balsa/server/console"
)

// console returns the web console.
func (s *Server) console() (*console.Console, error) {
	clusters := newPerCaller(func(caller access.Caller) console.Cluster {
		client := s.Client(caller)
		return console.Cluster{
			Requestor: client, Queues: queue.New(client),
			Broker: func(id int32) kmsg.Requestor { return client.Broker(int(id)) },
		}
	})
	outages := &outageView{look: s.status.Outage, authorizer: s.guard.authorizer, now: time.Now}
	c := console.Config{
		Cluster: clusters.of, OwnHost: s.isOwnHost, Connections: s.status.Clients, Node: int32(s.node),
		Logger: s.logger, Now: time.Now,
		OtherConnections: s.status.ClientsOfOthers, Strangers: s.newAudit(), Isolation: s.contact,
		Publish: s.frontEnds.amqp.PublishOne,
		Outage:  outages.of, ReadOnly: s.config.ConsoleReadOnly,
		OwnRegistry: func() bool { return s.registryAnswerer() != nil },
	}
	people, err := s.newLogin(c.Strangers)
	if err != nil {
		return nil, err
	}
	c.Open, c.Login, c.Sessions = s.isOpenRequest, people.check, s.openSessions()
	registry, err := outsideRegistry(s.config.Schemas)
	if err != nil {
		return nil, err
	}
	c.Schemas, c.ACLs = registry, s.config.Authorize
	return console.New(c)
}

// isOwnHost says whether a name is this machine's, an extra name, or one that Kafka clients find this
// broker by.
func (s *Server) isOwnHost(name string) bool {
	_, domain, _ := strings.Cut(name, ".")
	for _, extra := range s.config.ExtraNames {
		if strings.EqualFold(extra, name) || strings.EqualFold(extra, "*."+domain) {
			return true
		}
	}
	if own, err := os.Hostname(); err == nil && strings.EqualFold(own, name) {
		return true
	}
	for _, l := range s.frontEnds.listeners {
		if advertised, _, err := net.SplitHostPort(l.Advertise); err == nil && strings.EqualFold(advertised, name) {
			return true
		}
	}
	return false
}
