package main

import (
	"fmt"
	"reflect"
	"time"

	"github.com/alecthomas/kong"

	"balsa/internal/human"
)

// size is a number of bytes in a flag.
type size int64

// UnmarshalText implements [encoding.TextUnmarshaler].
func (s *size) UnmarshalText(text []byte) error {
	n, err := human.Size(string(text))
	if err == nil && n < 0 {
		err = fmt.Errorf("%q must not be negative", text)
	}
	*s = size(n)
	return err
}

// period is a duration in a flag that must not be negative.
type period time.Duration

// UnmarshalText implements [encoding.TextUnmarshaler].
func (p *period) UnmarshalText(text []byte) error {
	d, err := human.Duration(string(text))
	if err == nil && d < 0 {
		err = fmt.Errorf("%q must not be negative", text)
	}
	*p = period(d)
	return err
}

func (p period) duration() time.Duration { return time.Duration(p) }

// lifetime is a period after which data is deleted, see [human.Age].
type lifetime struct{ period }

// UnmarshalText implements [encoding.TextUnmarshaler].
func (l *lifetime) UnmarshalText(text []byte) error {
	if _, err := human.Age(string(text)); err != nil {
		return err
	}
	return l.period.UnmarshalText(text)
}

// durationFlags lets every flag that is a time.Duration have the units of [human.Duration].
func durationFlags() kong.Option {
	return kong.TypeMapper(reflect.TypeFor[time.Duration](), kong.MapperFunc(func(ctx *kong.DecodeContext, target reflect.Value) error {
		var text string
		if err := ctx.Scan.PopValueInto("duration", &text); err != nil {
			return err
		}
		d, err := human.Duration(text)
		if err == nil {
			target.SetInt(int64(d))
		}
		return err
	}))
}
