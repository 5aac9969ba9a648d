package routing

import (
	"cmp"
	"regexp/syntax"
	"slices"
	"strings"
	"sync"
	"unicode"

	iradix "github.com/hashicorp/go-immutable-radix/v2"
)

// policyIndex finds the few policies of a virtual host that can match a name, by a text that each
// pattern requires. Otherwise the deletion of one policy would match every name against every pattern.
// Each change of the host's policies stores a new index, which is built at its first use.
type policyIndex struct {
	policies int

	build   sync.Once
	byText  map[string][]*Policy // folded; a pattern that requires no text is below ""
	lengths []int                // of those texts
}

// renewIndex replaces the index of a policy's host, whose number of policies has grown by n.
func renewIndex(txn *iradix.Txn[any], p *Policy, n int) {
	k := newKey(indexKind, p.Name.VHost)
	if before, ok := txn.Get(k); ok {
		n += before.(*policyIndex).policies
	}
	if n == 0 {
		txn.Delete(k)
	} else {
		txn.Insert(k, &policyIndex{policies: n})
	}
}

// candidates returns the policies that can match a name. Of each kind, one that outranks another
// comes first.
func (t Topology) candidates(n Name) (found []*Policy) {
	x := at[*policyIndex](t, newKey(indexKind, n.VHost))
	if x == nil {
		return nil
	}
	x.build.Do(func() {
		x.byText = map[string][]*Policy{}
		for p := range below[*Policy](t, newKey(policyKind, n.VHost)) {
			x.add(p)
		}
	})
	name := foldCase(n.Name)
	texts := map[string]bool{}
	for _, length := range x.lengths {
		for i := 0; i+length <= len(name); i++ {
			if text := name[i : i+length]; x.byText[text] != nil && !texts[text] {
				texts[text], found = true, append(found, x.byText[text]...)
			}
		}
	}
	slices.SortFunc(found, func(a, b *Policy) int {
		return cmp.Or(cmp.Compare(b.Priority, a.Priority), strings.Compare(a.Name.Name, b.Name.Name))
	})
	return found
}

// add lists a policy below the texts that the fewest others have, and among those the longest.
func (x *policyIndex) add(p *Policy) {
	texts := []string{""}
	if choices := p.pattern.required(); len(choices) > 0 {
		texts = slices.MinFunc(choices, func(a, b []string) int {
			return cmp.Or(cmp.Compare(len(x.byText[a[0]]), len(x.byText[b[0]])), cmp.Compare(len(b[0]), len(a[0])))
		})
	}
	for _, text := range texts {
		if x.byText[text] = append(x.byText[text], p); !slices.Contains(x.lengths, len(text)) {
			x.lengths = append(x.lengths, len(text))
		}
	}
}

// lookaround names the groups that stand for lookahead and lookbehind, which package syntax lacks.
const lookaround = "lookaround"

var hideLookaround = strings.NewReplacer(
	"(?=", "(?P<"+lookaround+">", "(?!", "(?P<"+lookaround+">",
	"(?<=", "(?P<"+lookaround+">", "(?<!", "(?P<"+lookaround+">")

// requiredTexts returns lists of folded texts. A name that matches the pattern contains a text of each
// list. There are none if package syntax may not read the pattern as the matcher does.
func requiredTexts(pattern string) [][]string {
	plain := hideLookaround.Replace(pattern)
	tree, err := syntax.Parse(plain, syntax.Perl)
	if err != nil || strings.Contains(pattern, "-[") || strings.Contains(pattern, `\<`) { // as in .NET
		return nil
	}
	hidden := slices.DeleteFunc(tree.CapNames(), func(name string) bool { return name != lookaround })
	if len(hidden) != strings.Count(plain, lookaround) { // an escaped bracket has looked like one
		return nil
	}
	return requiredBy(tree)
}

func requiredBy(tree *syntax.Regexp) (all [][]string) {
	switch tree.Op {
	case syntax.OpLiteral:
		return [][]string{{foldCase(string(tree.Rune))}}
	case syntax.OpConcat, syntax.OpCapture, syntax.OpPlus:
		for i := 0; i < len(tree.Sub) && tree.Name != lookaround; i++ {
			all = append(all, requiredBy(tree.Sub[i])...)
		}
	case syntax.OpAlternate:
		var either []string
		for _, branch := range tree.Sub {
			lists := requiredBy(branch)
			if len(lists) == 0 {
				return nil
			}
			either = append(either, lists[0]...)
		}
		return [][]string{either}
	default:
	}
	return all
}

// foldCase makes texts equal that differ only in case.
func foldCase(text string) string {
	return strings.Map(func(r rune) rune { return unicode.ToLower(unicode.ToUpper(r)) }, text)
}
