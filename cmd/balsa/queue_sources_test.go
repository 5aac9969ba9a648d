package main

import "testing"

func TestSourcesOfSettings(t *testing.T) {
	t.Parallel()
	s := &transcript{kafka: newBalsa(t)}
	const file = `{"queues":[{"name":"q","arguments":{"x-max-length":5,"x-overflow":"drop-head"}}],
		"policies":[{"name":"p","pattern":"q","definition":{"max-length":1,"message-ttl":3600000}}]}`
	s.run(file, "import", "rabbitmq", "-")
	s.commands("queue alter q --max-messages 1 --ttl none", `policy set p q {"max-length":2}`,
		"queue alter q --max-messages none", "queue send q a b c", `policy set cap q {"max-length":4} --operator`,
		"queue alter q --max-messages 9", "queue alter q --max-messages= --ttl=", "policy delete p")
	s.says("", "queue describe q", "operator policy 'cap'", "argument")
	s.says("", "queue describe q -o json", `"max-messages"`, `"name": "queue.max.messages"`, `"policy": "cap"`)
	s.run(file, "import", "rabbitmq", "-")
	s.commands("queue purge q --yes")
	s.run(file, "import", "rabbitmq", "-")
	golden(t, "sources", varying.ReplaceAllString(s.text.String(), "…"))
}
