// Package parts splits Kafka's requests, joins their responses, and refuses them. A part is one
// partition, group or transactional id of a message.
//
// In kmsg, each message has its own types for the elements of its lists. But the fields have the
// same names in all messages: Topics with Topic, TopicID and Partitions, and ErrorCode. So this
// package finds the fields by reflection, and a new API needs no code here.
package parts

import (
	"reflect"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Part is a partition, a group or a transactional id in a request or response.
type Part struct {
	Name      string   // of the topic, or the group or transactional id
	TopicID   [16]byte // the name may then be empty
	Partition int32
	Code      int16 // the error in a response
}

// field returns the first of these fields that a struct has; the zero Value if it has none.
func field(v reflect.Value, names ...string) reflect.Value {
	for _, name := range names {
		if f := v.FieldByName(name); f.IsValid() {
			return f
		}
	}
	return reflect.Value{}
}

// listOf returns the list that has the parts of a message; the zero Value if there is none.
// OffsetFetch has Groups and Topics: its parts are the groups.
func listOf(message any) reflect.Value {
	v := reflect.ValueOf(message).Elem()
	if _, ok := message.(kmsg.Request); ok {
		return field(v, "Groups", "Topics", "GroupIDs", "TransactionalIDs", "CoordinatorKeys", "Resources", "Markers",
			"Creations", "Filters", "Users", "Entries")
	}
	return field(v, "Groups", "Topics", "TransactionStates", "Coordinators", "Resources", "Markers", "Results", "Entries")
}

// partitionsOf returns the partitions of a topic; the zero Value for other elements.
func partitionsOf(element reflect.Value) reflect.Value {
	if element.Kind() != reflect.Struct {
		return reflect.Value{}
	}
	return element.FieldByName("Partitions")
}

// shallowCopy returns a pointer to a copy of the struct v.
func shallowCopy(v reflect.Value) reflect.Value {
	dup := reflect.New(v.Type())
	dup.Elem().Set(v)
	return dup
}

// Select returns a copy of a message with the parts for which keep returns true.
func Select[M any](message M, keep func(Part) bool) M {
	dup := shallowCopy(reflect.ValueOf(message).Elem()).Interface()
	list := listOf(dup)
	kept := reflect.MakeSlice(list.Type(), 0, list.Len())
	for i := range list.Len() {
		element := list.Index(i)
		part, all := partOf(element), partitionsOf(element)
		if !all.IsValid() {
			if keep(part) {
				kept = reflect.Append(kept, element)
			}
			continue
		}
		some := reflect.MakeSlice(all.Type(), 0, all.Len())
		for j := range all.Len() {
			if keep(part.in(all.Index(j))) {
				some = reflect.Append(some, all.Index(j))
			}
		}
		if some.Len() > 0 {
			topic := shallowCopy(element).Elem()
			partitionsOf(topic).Set(some)
			kept = reflect.Append(kept, topic)
		}
	}
	list.Set(kept)
	return dup.(M)
}

// Each calls visit for each part of a message, in order.
func Each(message any, visit func(Part)) {
	Select(message, func(p Part) bool { visit(p); return false })
}

// Only returns a copy of a request about a list of ids that asks about one id.
func Only(req kmsg.Request, id string) kmsg.Request {
	one := shallowCopy(reflect.ValueOf(req).Elem()).Interface().(kmsg.Request)
	listOf(one).Set(reflect.ValueOf([]string{id}))
	return one
}

// partOf reads a topic, a group or a transactional id.
func partOf(element reflect.Value) (p Part) {
	if element.Kind() == reflect.String {
		return Part{Name: element.String()}
	}
	if name := field(element, "Topic", "Group", "GroupID", "TransactionalID"); name.IsValid() {
		p.Name = name.String()
	}
	if id := element.FieldByName("TopicID"); id.IsValid() {
		p.TopicID, _ = id.Interface().([16]byte)
	}
	p.Code = codeOf(element)
	return p
}

// in returns the part for a partition of the topic p.
func (p Part) in(partition reflect.Value) Part {
	if partition.Kind() == reflect.Int32 {
		p.Partition = int32(partition.Int())
		return p
	}
	p.Partition, p.Code = int32(partition.FieldByName("Partition").Int()), codeOf(partition)
	return p
}

func codeOf(v reflect.Value) int16 {
	if code := v.FieldByName("ErrorCode"); code.IsValid() {
		return int16(code.Int())
	}
	return 0
}

// Code returns the error of a response as a whole; 0 if it has none.
func Code(resp kmsg.Response) int16 { return codeOf(reflect.ValueOf(resp).Elem()) }

// FirstCode returns the error of a response, or else that of its first partition. A coordinator
// that has moved sets all of them.
func FirstCode(resp kmsg.Response) int16 {
	if code := Code(resp); code != 0 {
		return code
	}
	topics := reflect.ValueOf(resp).Elem().FieldByName("Topics")
	if !topics.IsValid() || topics.Len() == 0 {
		return 0
	}
	if list := partitionsOf(topics.Index(0)); list.IsValid() && list.Len() > 0 {
		return codeOf(list.Index(0))
	}
	return 0
}

// Group returns the id in a request about one group.
func Group(req kmsg.Request) string {
	return field(reflect.ValueOf(req).Elem(), "Group", "GroupID").String()
}

// TransactionalID returns the id in a request about one transaction. InitProducerId may have none.
func TransactionalID(req kmsg.Request) (id string, ok bool) {
	v := reflect.Indirect(reflect.ValueOf(req).Elem().FieldByName("TransactionalID"))
	if !v.IsValid() {
		return "", false
	}
	return v.String(), true
}

// Join adds the parts and errors of a response to whole, and returns it. whole may be nil.
func Join(whole, more kmsg.Response) kmsg.Response {
	if whole == nil {
		return more
	}
	to, from := reflect.ValueOf(whole).Elem(), reflect.ValueOf(more).Elem()
	if code := to.FieldByName("ErrorCode"); code.IsValid() && code.Int() == 0 {
		code.Set(from.FieldByName("ErrorCode"))
		if message := to.FieldByName("ErrorMessage"); message.IsValid() {
			message.Set(from.FieldByName("ErrorMessage"))
		}
	}
	if f := to.FieldByName("ThrottleMillis"); f.IsValid() {
		f.SetInt(max(f.Int(), from.FieldByName("ThrottleMillis").Int()))
	}
	for _, all := range []string{"Brokers", "NodeEndpoints"} { // named twice they do no harm
		if f := to.FieldByName(all); f.IsValid() {
			f.Set(reflect.AppendSlice(f, from.FieldByName(all)))
		}
	}
	list, added := listOf(whole), listOf(more)
	for i := range added.Len() {
		joinElement(list, added.Index(i))
	}
	return whole
}

// joinElement adds an element to a list. The partitions of a topic that is in the list join it.
func joinElement(list, element reflect.Value) {
	if partitions := partitionsOf(element); partitions.IsValid() {
		topic := partOf(element)
		for i := range list.Len() {
			if at := partOf(list.Index(i)); at.Name == topic.Name && at.TopicID == topic.TopicID {
				all := partitionsOf(list.Index(i))
				all.Set(reflect.AppendSlice(all, partitions))
				return
			}
		}
	}
	list.Set(reflect.Append(list, element))
}
