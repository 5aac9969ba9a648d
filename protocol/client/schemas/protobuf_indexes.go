package schemas

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// A record names its Protobuf message by one index for each level of nesting. Clients disagree on
// the messages that follow a map. Confluent's Java client counts the messages in the schema's text.
// Its Python client counts those in the descriptor, where each map has a hidden entry message.
// The registry's text need not have the order of the writer's file, so the Python client may have
// counted any number of the entries that precede a message here.

// maxCandidates limits the messages that are tried for one record.
const maxCandidates = 8

const indexDoubt = "Java and Python clients disagree on the index of a nested message that follows a map"

var errPath = errors.New("the message indexes name no message of the schema")

// position is the place of a message among its siblings. Most have only one index.
type position struct {
	message         protoreflect.MessageDescriptor
	lowest, highest int
	usual           int // one of the two
}

// addMessages notes the messages below a parent, which is empty for the file. The indexes of all
// clients count the map entries in spelledOut.
func (c *protobufCodec) addMessages(
	parent protoreflect.FullName, messages protoreflect.MessageDescriptors, spelledOut map[protoreflect.FullName]bool,
) {
	hidden := 0
	for i := range messages.Len() {
		m := messages.Get(i)
		if m.IsMapEntry() {
			if !spelledOut[m.FullName()] {
				hidden++
			}
			continue
		}
		p := position{message: m, lowest: i - hidden, highest: i, usual: i - hidden}
		if c.serialized {
			p.usual = i
		}
		c.names, c.children[parent] = append(c.names, string(m.FullName())), append(c.children[parent], p)
		c.addMessages(m.FullName(), m.Messages(), spelledOut)
	}
}

// cutPath reads the indexes of a record. It returns the messages that they may name, the usual
// reading first.
func (c *protobufCodec) cutPath(data []byte) (candidates []protoreflect.FullName, rest []byte, err error) {
	count, n := binary.Varint(data)
	if n <= 0 || count < 0 {
		return nil, nil, errPath
	}
	if count == 0 {
		return []protoreflect.FullName{protoreflect.FullName(c.names[0])}, data[n:], nil
	}
	for candidates, rest = []protoreflect.FullName{""}, data[n:]; count > 0; count-- {
		index, n := binary.Varint(rest)
		if candidates = c.childrenAt(candidates, index); n <= 0 || len(candidates) == 0 {
			return nil, nil, errPath
		}
		rest = rest[n:]
	}
	return candidates, rest, nil
}

func (c *protobufCodec) childrenAt(parents []protoreflect.FullName, index int64) (found []protoreflect.FullName) {
	for _, parent := range parents {
		var usual, others []protoreflect.FullName
		for _, p := range c.children[parent] {
			if index == int64(p.usual) {
				usual = append(usual, p.message.FullName())
			} else if index >= int64(p.lowest) && index <= int64(p.highest) {
				others = append(others, p.message.FullName())
			}
		}
		found = slices.Concat(found, usual, others)
	}
	return found[:min(len(found), maxCandidates)]
}

// decodeFirst decodes a payload as the first candidate that fits, and sets the schema's Message.
// If others fit too, the schema's Doubt names them.
func (c *protobufCodec) decodeFirst(candidates []protoreflect.FullName, payload []byte, s *Schema) ([]byte, error) {
	var text []byte
	var fitting []string
	var failed error
	for _, name := range candidates {
		decoded, err := c.decode(payload, string(name))
		if failed = cmp.Or(failed, err); err != nil {
			continue
		}
		if fitting = append(fitting, string(name)); text == nil {
			text = decoded
		}
	}
	if len(fitting) == 0 {
		s.Message = string(candidates[0])
		return nil, failed
	}
	if s.Message = fitting[0]; len(fitting) > 1 {
		s.Doubt = "the message may also be " + strings.Join(fitting[1:], " or ") + ", because " + indexDoubt
	}
	return text, nil
}

// appendPath appends the indexes of a message, whose name may lack its package or be empty. It sets
// the schema's Message and Doubt.
func (c *protobufCodec) appendPath(frame []byte, s *Schema, name string) ([]byte, error) {
	at := slices.Index(c.names, name)
	if at < 0 {
		at = slices.Index(c.names, string(c.file.Package())+"."+name)
	}
	if name == "" || at == 0 {
		s.Message = c.names[0]
		return append(frame, 0), nil
	}
	if at < 0 {
		return nil, fmt.Errorf("no message %s; it has %s", name, strings.Join(c.names, ", "))
	}
	s.Message = c.names[at]
	var path []int
	for parent := protoreflect.FullName(""); string(parent) != s.Message; {
		siblings := c.children[parent]
		p := siblings[slices.IndexFunc(siblings, func(p position) bool {
			return strings.HasPrefix(s.Message+".", string(p.message.FullName())+".")
		})]
		if path, parent = append(path, p.usual), p.message.FullName(); p.lowest != p.highest {
			s.Doubt = "some clients will not find this message, because " + indexDoubt
		}
	}
	frame = binary.AppendVarint(frame, int64(len(path)))
	for _, index := range path {
		frame = binary.AppendVarint(frame, int64(index))
	}
	return frame, nil
}
