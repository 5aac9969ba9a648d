package cli

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"balsa/protocol/client/operator"
)

// PrintDeclaration prints the properties of an exchange or a declared queue.
func PrintDeclaration(w io.Writer, kind string, d *operator.Declaration) {
	fmt.Fprintf(w, "%s %s in vhost %s: %s\n", kind, cmp.Or(d.Name, `""`), d.VHost,
		cmp.Or(strings.Join(d.Flags, ", "), "transient"))
	if len(d.Arguments) > 0 {
		fmt.Fprintf(w, "arguments: %s\n", operator.Arguments(d.Arguments))
	}
	if len(d.Policy) > 0 {
		fmt.Fprintf(w, "policy: %s\n", operator.Arguments(d.Policy))
	}
	for _, line := range d.Notes() {
		fmt.Fprintln(w, line)
	}
}

// PrintBindings prints a table of bindings.
func PrintBindings(w io.Writer, bindings []operator.Binding) {
	if len(bindings) == 0 {
		fmt.Fprintln(w, "no bindings")
		return
	}
	g := NewGrid("exchange", "key", "destination", "type", "arguments")
	for _, b := range bindings {
		g.Add(b.Source, cmp.Or(b.Key, `""`), b.Destination, b.Kind, cmp.Or(operator.Arguments(b.Arguments), "-"))
	}
	g.Print(w)
	for _, b := range bindings {
		if b.Dormant != "" {
			fmt.Fprintf(w, "the binding of %s to %s is dormant, and routes nothing: %s\n",
				b.Destination, b.Source, b.Dormant)
		}
	}
}
