package tagged

import (
	"go/ast"
	"go/parser"
	"go/token"
	"reflect"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// kafkaPlaces returns an empty set of fields, by number, for each place in Kafka's messages.
func kafkaPlaces() map[string]map[int]string {
	places := map[string]map[int]string{}
	var add func(message, place string, of reflect.Type)
	add = func(message, place string, of reflect.Type) {
		places[place] = map[int]string{}
		for field := range of.Fields() {
			if field.Type.Kind() == reflect.Slice && field.Type.Elem().Kind() == reflect.Struct {
				add(message, message+"."+field.Name, field.Type.Elem())
			}
		}
	}
	for key := range int16(kmsg.MaxKey + 1) {
		if req := kmsg.RequestForKey(key); req != nil {
			for _, message := range []any{req, req.ResponseKind()} {
				of := reflect.TypeOf(message).Elem()
				add(of.Name(), of.Name(), of)
			}
		}
	}
	return places
}

func TestNumbersAreUniqueInEachPlace(t *testing.T) {
	file, err := parser.ParseFile(token.NewFileSet(), "tagged.go", nil, parser.ParseComments)
	if err != nil {
		t.Fatal(err)
	}
	places := kafkaPlaces()
	for node := range ast.Preorder(file) {
		row, ok := node.(*ast.ValueSpec)
		if !ok {
			continue
		}
		name, literal := row.Names[0].Name, row.Values[0].(*ast.BasicLit).Value
		number, err := strconv.Atoi(literal)
		if err != nil || number < 10000 {
			t.Errorf("%s is %s: want a decimal number of at least 10000", name, literal)
		}
		for place := range strings.SplitSeq(strings.TrimSpace(row.Comment.Text()), ", ") {
			switch fields := places[place]; {
			case fields == nil:
				t.Errorf("%s: %q is no place in a message of package kmsg", name, place)
			case fields[number] != "":
				t.Errorf("%s and %s both have the number %d in %s", fields[number], name, number, place)
			default:
				fields[number] = name
			}
		}
	}
}
