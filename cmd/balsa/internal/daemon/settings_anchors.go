package daemon

import (
	"fmt"
	"slices"

	"github.com/goccy/go-yaml/ast"
)

// maxAliased bounds the values that the aliases of a file stand for. Aliases within anchors let a few
// lines stand for billions.
const maxAliased = 1 << 18

// anchors replaces the aliases and merge keys of a YAML file by their values.
type anchors struct {
	values  map[string]anchored
	seen    int // values so far, with those of aliases
	aliased int
}

type anchored struct {
	node ast.Node
	size int // the number of its values
}

// resolve returns a node without anchors, aliases and merge keys. It changes the node in place.
func (a *anchors) resolve(node ast.Node) (_ ast.Node, err error) {
	a.seen++
	switch node := node.(type) {
	case *ast.AnchorNode:
		before := a.seen
		value, err := a.resolve(node.Value)
		a.values[node.Name.GetToken().Value] = anchored{value, a.seen - before}
		return value, err
	case *ast.AliasNode:
		value, ok := a.values[node.Value.GetToken().Value]
		if !ok {
			return nil, fmt.Errorf("line %d: * begins an alias, but no anchor has its name",
				node.GetToken().Position.Line)
		}
		if a.seen, a.aliased = a.seen+value.size, a.aliased+value.size; a.aliased > maxAliased {
			return nil, fmt.Errorf("line %d: the aliases stand for more than %d values",
				node.GetToken().Position.Line, maxAliased)
		}
		return value.node, nil
	case *ast.SequenceNode:
		for i := 0; i < len(node.Values) && err == nil; i++ {
			node.Values[i], err = a.resolve(node.Values[i])
		}
	case *ast.MappingValueNode:
		return a.resolve(ast.Mapping(node.GetToken(), false, node))
	case *ast.MappingNode:
		node.Values, err = a.merge(node.Values)
	}
	return node, err
}

// merge resolves the entries of a mapping. Its own keys win over those of "<<", and of those the first.
func (a *anchors) merge(entries []*ast.MappingValueNode) (own []*ast.MappingValueNode, err error) {
	var merged []ast.Node
	keys := map[string]bool{}
	for _, entry := range entries {
		if entry.Value, err = a.resolve(entry.Value); err != nil {
			return nil, err
		}
		switch list, several := entry.Value.(*ast.SequenceNode); {
		case !entry.Key.IsMergeKey():
			own, keys[entry.Key.GetToken().Value] = append(own, entry), true
		case several:
			merged = slices.Concat(merged, list.Values)
		default:
			merged = append(merged, entry.Value)
		}
	}
	for _, mapping := range merged {
		more, err := topLevel(mapping)
		if err != nil {
			return nil, err
		}
		for _, entry := range more {
			if key := entry.Key.GetToken().Value; !keys[key] {
				own, keys[key] = append(own, entry), true
			}
		}
	}
	return own, nil
}
