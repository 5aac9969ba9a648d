package main

import (
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"balsa/cmd/balsa/internal/cli"
)

// capitalM matches a duration or a rate with the unit M. In ISO 8601 (PT5M) that is not ambiguous.
var capitalM = regexp.MustCompile(`^[^Pp]*[\d./ ]M($|[^A-Za-z])`)

// warnOfCapitalM warns of each duration or rate whose M might be meant as months. Released scripts may
// mean minutes, so it is no error.
func warnOfCapitalM(std *cli.Streams, command *kong.Context, args []string) {
	durations := []reflect.Type{
		reflect.TypeFor[time.Duration](), reflect.TypeFor[cli.Period](), reflect.TypeFor[*cli.Period](),
	}
	for _, element := range command.Path {
		flag := element.Flag
		if flag == nil {
			continue
		}
		isRate := flag.Name == "rate" && flag.Target.Kind() == reflect.String
		if !isRate && flag.Name != "at" && !slices.Contains(durations, flag.Target.Type()) {
			continue
		}
		for i, arg := range args {
			name, value, attached := strings.Cut(arg, "=")
			if !attached && i+1 < len(args) {
				value = args[i+1]
			}
			if (name == "--"+flag.Name || name == "-"+string(flag.Short)) && capitalM.MatchString(value) {
				cli.Warnf(std, "%s %s: M means minutes here; write m for minutes, or 30d for a month", name, value)
			}
		}
	}
}
