package amqp

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// MaxShortString is the length of the longest name, routing key or property, in bytes.
const MaxShortString = 255

var errShort = errors.New("it ends in the middle of a field")

// coder writes fields to b, or reads them from b. So one function describes a layout for both
// directions. After an error, all further fields are read as zero.
type coder struct {
	b       []byte
	reading bool
	depth   int // of tables and arrays
	err     error
}

func (c *coder) fail(err error) {
	if c.err == nil {
		c.b, c.err = nil, err
	}
}

// end returns the error of reading. Bytes that remain are an error, too.
func (c *coder) end() error {
	if c.err == nil && len(c.b) > 0 {
		return fmt.Errorf("%d bytes follow its last field", len(c.b))
	}
	return c.err
}

func (c *coder) take(n uint64) []byte {
	if n > uint64(len(c.b)) {
		c.fail(errShort)
		return nil
	}
	taken := c.b[:n]
	c.b = c.b[n:]
	return taken
}

// number reads a big-endian number of size bytes.
func (c *coder) number(size uint64) (n uint64) {
	for _, b := range c.take(size) {
		n = n<<8 | uint64(b)
	}
	return n
}

func (c *coder) putNumber(size, n uint64) {
	var b [8]byte
	binary.BigEndian.PutUint64(b[:], n)
	c.b = append(c.b, b[8-size:]...)
}

func unsigned[T ~uint8 | ~uint16 | ~uint32 | ~uint64](c *coder, size uint64, v *T) {
	if c.reading {
		*v = T(c.number(size))
	} else {
		c.putNumber(size, uint64(*v))
	}
}

func (c *coder) octet(v *uint8)     { unsigned(c, 1, v) }
func (c *coder) short(v *uint16)    { unsigned(c, 2, v) }
func (c *coder) long(v *uint32)     { unsigned(c, 4, v) }
func (c *coder) longLong(v *uint64) { unsigned(c, 8, v) }

// reserved is a short that has no meaning.
func (c *coder) reserved() { c.short(new(uint16)) }

// shortStrings is some short strings. Writing cuts each one after MaxShortString bytes.
func (c *coder) shortStrings(all ...*string) {
	for _, v := range all {
		if c.reading {
			*v = string(c.take(c.number(1)))
		} else {
			n := min(len(*v), MaxShortString)
			c.b = append(append(c.b, byte(n)), (*v)[:n]...)
		}
	}
}

func (c *coder) longString(v *string) {
	if c.reading {
		*v = string(c.take(c.number(4)))
	} else {
		c.putNumber(4, uint64(len(*v)))
		c.b = append(c.b, *v...)
	}
}

// bits is up to eight flags in one octet. The first flag is the lowest bit.
func (c *coder) bits(flags ...*bool) {
	var octet uint8
	for i, flag := range flags {
		if *flag {
			octet |= 1 << i
		}
	}
	if c.octet(&octet); c.reading {
		for i, flag := range flags {
			*flag = octet&(1<<i) != 0
		}
	}
}
