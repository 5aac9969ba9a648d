package amqp

import "strconv"

// Property is one of the properties of a message. The order is that of the wire.
type Property int

// The properties of class basic.
const (
	ContentType Property = iota
	ContentEncoding
	Headers
	DeliveryMode
	Priority
	CorrelationID
	ReplyTo
	Expiration
	MessageID
	SentAt // the property timestamp
	Type
	UserID
	AppID
	ClusterID
	PropertyCount
)

func (p Property) flag() uint16 { return 1 << (15 - p) }

// width returns the bytes of a property that is a number, or else 0.
func (p Property) width() uint64 {
	switch p {
	case DeliveryMode, Priority:
		return 1
	case SentAt:
		return 8
	default:
		return 0
	}
}

// Properties are the properties of a message. An empty property differs from a missing one. The
// zero value has none.
type Properties struct {
	present uint16
	values  [PropertyCount]string // numbers in decimal digits
	headers Table
}

// Has says whether a property is present.
func (p *Properties) Has(which Property) bool { return p.present&which.flag() != 0 }

// Get returns a property other than Headers as text, or "" if it is missing.
func (p *Properties) Get(which Property) string { return p.values[which] }

// Set sets a property other than Headers. It returns false if the property cannot hold the text.
func (p *Properties) Set(which Property, text string) bool {
	if width := which.width(); width > 0 {
		if _, err := strconv.ParseUint(text, 10, 8*int(width)); err != nil {
			return false
		}
	}
	if len(text) > MaxShortString {
		return false
	}
	p.present |= which.flag()
	p.values[which] = text
	return true
}

// Remove removes a property other than Headers.
func (p *Properties) Remove(which Property) {
	p.present &^= which.flag()
	p.values[which] = ""
}

// Headers returns the property Headers.
func (p *Properties) Headers() Table { return p.headers }

// SetHeaders sets the property Headers.
func (p *Properties) SetHeaders(t Table) {
	p.present |= Headers.flag()
	p.headers = t
}

// Encode returns the payload of a header frame, with a body size of 0.
func (p *Properties) Encode() []byte {
	var c coder
	c.header(new(uint64), p)
	return c.b
}

// DecodeHeader reads the payload of a header frame into p, and returns the size of the body.
func DecodeHeader(payload []byte, p *Properties) (size uint64, _ *Error) {
	c := coder{b: payload, reading: true}
	if class := c.header(&size, p); class != basicClass && len(payload) >= 2 {
		return 0, Errorf(UnexpectedFrame,
			"expected content header for class %d, got one for class %d instead", basicClass, class)
	}
	if err := c.end(); err != nil {
		return 0, Errorf(FrameError, "cannot decode a content header: %v", err)
	}
	return size, nil
}

const basicClass = 60

func (c *coder) header(size *uint64, p *Properties) (class uint16) {
	class = basicClass
	c.short(&class)
	c.reserved()
	c.longLong(size)
	c.short(&p.present)
	for which := range PropertyCount {
		switch value := &p.values[which]; {
		case !p.Has(which):
		case which == Headers:
			c.table(&p.headers)
		case which.width() == 0:
			c.shortStrings(value)
		case c.reading:
			*value = strconv.FormatUint(c.number(which.width()), 10)
		default:
			n, _ := strconv.ParseUint(*value, 10, 64) // Set has checked it
			c.putNumber(which.width(), n)
		}
	}
	return class
}
