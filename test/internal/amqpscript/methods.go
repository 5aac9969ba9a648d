package amqpscript

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// A method lists its fields as NAME:TYPE. A type is the width of an integer in bytes, s or S for a
// short or long string, or F for a table. A field without a type is a bit, and "_" is reserved.
type method struct {
	class, id    uint64
	name, fields string
}

const (
	tuneFields   = "channel-max:2 frame-max:4 heartbeat:2"
	closeFields  = "code:2 text:s class:2 method:2"
	bindFields   = "_:2 destination:s source:s key:s no-wait args:F"
	propertyList = "content-type:s content-encoding:s headers:F delivery-mode:1 priority:1 correlation-id:s " +
		"reply-to:s expiration:s message-id:s timestamp:8 type:s user-id:s app-id:s cluster-id:s"
)

var methods = []method{
	{10, 10, "connection.start", "major:1 minor:1 server:F mechanisms:S locales:S"},
	{10, 11, "connection.start-ok", "client:F mechanism:s response:S locale:s"},
	{10, 30, "connection.tune", tuneFields},
	{10, 31, "connection.tune-ok", tuneFields},
	{10, 40, "connection.open", "vhost:s _:s _"},
	{10, 41, "connection.open-ok", "_:s"},
	{10, 50, "connection.close", closeFields},
	{10, 51, "connection.close-ok", ""},
	{10, 60, "connection.blocked", "reason:s"},
	{10, 61, "connection.unblocked", ""},
	{10, 70, "connection.update-secret", "secret:S reason:s"},
	{10, 71, "connection.update-secret-ok", ""},
	{20, 10, "channel.open", "_:s"},
	{20, 11, "channel.open-ok", "_:S"},
	{20, 20, "channel.flow", "active"},
	{20, 21, "channel.flow-ok", "active"},
	{20, 40, "channel.close", closeFields},
	{20, 41, "channel.close-ok", ""},
	{30, 10, "access.request", "realm:s exclusive passive active write read"},
	{30, 11, "access.request-ok", "ticket:2"},
	{40, 10, "exchange.declare", "_:2 exchange:s type:s passive durable auto-delete internal no-wait args:F"},
	{40, 11, "exchange.declare-ok", ""},
	{40, 20, "exchange.delete", "_:2 exchange:s if-unused no-wait"},
	{40, 21, "exchange.delete-ok", ""},
	{40, 30, "exchange.bind", bindFields},
	{40, 31, "exchange.bind-ok", ""},
	{40, 40, "exchange.unbind", bindFields},
	{40, 51, "exchange.unbind-ok", ""},
	{50, 10, "queue.declare", "_:2 queue:s passive durable exclusive auto-delete no-wait args:F"},
	{50, 11, "queue.declare-ok", "queue:s messages:4 consumers:4"},
	{50, 20, "queue.bind", "_:2 queue:s exchange:s key:s no-wait args:F"},
	{50, 21, "queue.bind-ok", ""},
	{50, 30, "queue.purge", "_:2 queue:s no-wait"},
	{50, 31, "queue.purge-ok", "messages:4"},
	{50, 40, "queue.delete", "_:2 queue:s if-unused if-empty no-wait"},
	{50, 41, "queue.delete-ok", "messages:4"},
	{50, 50, "queue.unbind", "_:2 queue:s exchange:s key:s args:F"},
	{50, 51, "queue.unbind-ok", ""},
	{60, 10, "basic.qos", "size:4 count:2 global"},
	{60, 11, "basic.qos-ok", ""},
	{60, 20, "basic.consume", "_:2 queue:s consumer:s no-local no-ack exclusive no-wait args:F"},
	{60, 21, "basic.consume-ok", "consumer:s"},
	{60, 30, "basic.cancel", "consumer:s no-wait"},
	{60, 31, "basic.cancel-ok", "consumer:s"},
	{60, 40, "basic.publish", "_:2 exchange:s key:s mandatory immediate"},
	{60, 50, "basic.return", "code:2 text:s exchange:s key:s"},
	{60, 60, "basic.deliver", "consumer:s tag:8 redelivered exchange:s key:s"},
	{60, 70, "basic.get", "_:2 queue:s no-ack"},
	{60, 71, "basic.get-ok", "tag:8 redelivered exchange:s key:s messages:4"},
	{60, 72, "basic.get-empty", "_:s"},
	{60, 80, "basic.ack", "tag:8 multiple"},
	{60, 90, "basic.reject", "tag:8 requeue"},
	{60, 100, "basic.recover-async", "requeue"},
	{60, 110, "basic.recover", "requeue"},
	{60, 111, "basic.recover-ok", ""},
	{60, 120, "basic.nack", "tag:8 multiple requeue"},
	{85, 10, "confirm.select", "no-wait"},
	{85, 11, "confirm.select-ok", ""},
	{90, 10, "tx.select", ""},
	{90, 11, "tx.select-ok", ""},
	{90, 20, "tx.commit", ""},
	{90, 21, "tx.commit-ok", ""},
	{90, 30, "tx.rollback", ""},
	{90, 31, "tx.rollback-ok", ""},
}

func methodNamed(name string) (method, bool) {
	i := slices.IndexFunc(methods, func(m method) bool { return m.name == name })
	return methods[max(i, 0)], i >= 0
}

// fields holds the values of a step by name. A bit has an empty value.
type fields map[string]string

func parseFields(words []string) fields {
	f := fields{}
	for _, word := range words {
		name, value, _ := strings.Cut(word, "=")
		f[name] = value
	}
	return f
}

// take removes a field, so that only unknown fields remain after encoding.
func (f fields) take(name string) (string, bool) {
	value, ok := f[name]
	delete(f, name)
	return value, ok
}

func (e *encoder) method(m method, f fields) {
	e.uint(2, m.class)
	e.uint(2, m.id)
	bit := 0
	for _, field := range strings.Fields(m.fields) {
		name, kind, _ := strings.Cut(field, ":")
		value, given := f.take(name)
		if kind != "" {
			e.field(kind, value)
			continue
		}
		if bit == 0 {
			e.uint(1, 0)
		}
		if given {
			e.out[len(e.out)-1] |= 1 << bit
		}
		bit++
	}
}

func (e *encoder) contentHeader(size int, f fields) {
	e.out = append(e.out, 0, 60, 0, 0) // class and weight
	e.uint(8, uint64(size))
	at, flags := len(e.out), uint16(0)
	e.uint(2, 0)
	for i, field := range strings.Fields(propertyList) {
		name, kind, _ := strings.Cut(field, ":")
		if value, given := f.take(name); given {
			flags |= 0x8000 >> i
			e.field(kind, value)
		}
	}
	binary.BigEndian.PutUint16(e.out[at:], flags)
}

// method returns the name and the fields of a method.
func (d *decoder) method() []string {
	class, id := d.uint(2), d.uint(2)
	i := slices.IndexFunc(methods, func(m method) bool { return m.class == class && m.id == id })
	if i < 0 {
		return []string{fmt.Sprintf("unknown(%d.%d)", class, id)}
	}
	words, bit, bits := []string{methods[i].name}, 0, uint64(0)
	for _, field := range strings.Fields(methods[i].fields) {
		name, kind, _ := strings.Cut(field, ":")
		if kind != "" {
			if value := d.field(kind); value != `""` && (name != "_" || value != "0") {
				words = append(words, name+"="+normalize(name, value))
			}
			continue
		}
		if bit == 0 {
			bits = d.uint(1)
		}
		if bits&(1<<bit) != 0 {
			words = append(words, name)
		}
		bit++
	}
	return words
}

// normalize removes from connection.start the parts that depend on the installation.
func normalize(field, value string) string {
	switch field {
	case "server":
		kept := slices.DeleteFunc(items(value), func(s string) bool { return !strings.HasPrefix(s, "capabilities:") })
		return "{" + strings.Join(kept, ",") + "}"
	case "mechanisms":
		return strconv.Quote(strings.Join(slices.Sorted(strings.FieldsSeq(strings.Trim(value, `"`))), " "))
	}
	return value
}

func (d *decoder) contentHeader() (size uint64, words []string) {
	if class, weight := d.uint(2), d.uint(2); class != 60 || weight != 0 {
		d.malformed = true
	}
	size, flags := d.uint(8), d.uint(2)
	for i, field := range strings.Fields(propertyList) {
		if name, kind, _ := strings.Cut(field, ":"); flags&(0x8000>>i) != 0 {
			words = append(words, name+"="+d.field(kind))
		}
	}
	return size, words
}
