package cli

import (
	"fmt"
	"reflect"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"balsa/internal/human"
)

// Size is a number of bytes in a flag.
type Size int64

// UnmarshalText implements [encoding.TextUnmarshaler].
func (s *Size) UnmarshalText(text []byte) error {
	n, err := human.Size(string(text))
	if err == nil && n < 0 {
		err = fmt.Errorf("%q must not be negative", text)
	}
	*s = Size(n)
	return err
}

// Period is a duration in a flag that must not be negative.
type Period time.Duration

// UnmarshalText implements [encoding.TextUnmarshaler].
func (p *Period) UnmarshalText(text []byte) error {
	d, err := human.Age(string(text))
	if err == nil && d < 0 {
		err = fmt.Errorf("%q must not be negative", text)
	}
	*p = Period(d)
	return err
}

// Duration converts the period.
func (p Period) Duration() time.Duration { return time.Duration(p) }

// Durations lets every flag that is a time.Duration be read by [human.Age].
func Durations() kong.Option {
	return kong.TypeMapper(reflect.TypeFor[time.Duration](), kong.MapperFunc(func(ctx *kong.DecodeContext, target reflect.Value) error {
		var text string
		if err := ctx.Scan.PopValueInto("duration", &text); err != nil {
			return err
		}
		d, err := human.Age(text)
		if err == nil {
			target.SetInt(int64(d))
		}
		return err
	}))
}

// ParseBool reads a boolean in the spellings of YAML, shells and people.
func ParseBool(text string) (bool, error) {
	switch strings.ToLower(text) {
	case "true", "yes", "on", "y", "t", "1":
		return true, nil
	case "false", "no", "off", "n", "f", "0":
		return false, nil
	}
	return false, fmt.Errorf("%q must be true or false", text)
}
