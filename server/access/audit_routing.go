package access

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/wire"
	"balsa/protocol"
	"balsa/protocol/rules/routing"
	"balsa/protocol/tagged"
)

var routingVerbs = map[routing.Verb]string{
	routing.Declare: "declare", routing.Verify: "verify", routing.Delete: "delete", routing.DeleteUnused: "delete",
	routing.SetPolicy: "import", routing.Expire: "expire", routing.Restore: "restore",
}

// routingSubjects is subjectsOf for operations on the topology, without their arguments. To start or
// end a consumer is not administrative, just as to join a group is not.
func routingSubjects(ops routing.Operations) (subjects []string, administrative bool) {
	for _, op := range ops {
		var subject string
		switch e := op.Entry.(type) {
		case *routing.Exchange:
			subject, administrative = e.Name.AsExchange(), true
		case *routing.Queue:
			subject, administrative = e.Name.AsQueue(), true
		case *routing.Binding:
			subject = fmt.Sprintf("binding of '%s' with key '%s' to %s", e.Destination, e.Key, e.Source.AsExchange())
			administrative = true
		case *routing.Policy:
			subject, administrative = e.String(), true
		case *routing.QuorumDefault:
			subject, administrative = e.String(), true
		case *routing.Consumer:
			subject = "consumer of " + e.Queue.AsQueue()
		}
		subjects = append(subjects, routingVerbs[op.Verb]+" "+subject)
	}
	return subjects, administrative
}

// routingErrors returns the names of the errors that a response has for operations on the topology.
func routingErrors(resp kmsg.Response) (names []string) {
	var results routing.Results
	altered, ok := resp.(*kmsg.IncrementalAlterConfigsResponse)
	if !ok || wire.Decode(protocol.BytesTag(&altered.UnknownTags, tagged.Routing), &results) != nil {
		return nil
	}
	for _, err := range results {
		if err != nil && !slices.Contains(names, err.Code.String()) {
			names = append(names, err.Code.String())
		}
	}
	return names
}
