package compat

import (
	"fmt"
	"go/constant"
	"go/types"
	"iter"
	"regexp"
	"slices"
	"strings"
)

// goAPI describes exported Go identifiers as facts of the form "PACKAGE.NAME[.MEMBER] DESCRIPTION".
// An alias is described like its target, and descriptions never mention aliases, so a type may move.
type goAPI struct {
	module   string
	importer types.Importer
	facts    []string
	// hidden has the unexported types that callers can reach through exported identifiers.
	hidden []*types.TypeName
}

func (a *goAPI) describe(packages ...*types.Package) []string {
	for _, p := range packages {
		for _, name := range p.Scope().Names() {
			if o := p.Scope().Lookup(name); o.Exported() {
				a.object(o)
			}
		}
	}
	for i := 0; i < len(a.hidden); i++ { // the list grows meanwhile
		a.object(a.hidden[i])
	}
	return a.facts
}

func (a *goAPI) add(subject, format string, args ...any) {
	a.facts = append(a.facts, subject+" "+fmt.Sprintf(format, args...))
}

func (a *goAPI) name(o types.Object) string {
	if o.Pkg() == nil {
		return o.Name()
	}
	return strings.TrimPrefix(o.Pkg().Path(), a.module+"/") + "." + o.Name()
}

func (a *goAPI) ours(o types.Object) bool {
	return o.Pkg() != nil && strings.HasPrefix(o.Pkg().Path(), a.module+"/")
}

func (a *goAPI) object(o types.Object) {
	name := a.name(o)
	switch o := o.(type) {
	case *types.Const:
		a.add(name, "const %s = %s", a.spell(o.Type()), constantText(o.Val()))
	case *types.Func:
		a.add(name, "%s", a.spell(o.Type()))
	case *types.Var:
		a.add(name, "var %s", a.spell(o.Type()))
		if _, ok := o.Type().(*types.Signature); ok { // a variable can forward to a function that moved
			a.add(name, "%s", a.spell(o.Type()))
		}
	case *types.TypeName:
		a.declaration(name, o.Type())
	}
}

func constantText(v constant.Value) string {
	if v.Kind() == constant.Float {
		f, _ := constant.Float64Val(v)
		return fmt.Sprint(f)
	}
	return v.ExactString()
}

func (a *goAPI) declaration(name string, t types.Type) {
	head := "type"
	if generic, ok := t.(interface{ TypeParams() *types.TypeParamList }); ok {
		head += a.typeParams(generic.TypeParams())
	}
	t = types.Unalias(t)
	switch u := t.Underlying().(type) {
	case *types.Struct:
		a.add(name, "%s struct", head)
		a.fields(name, u)
		if types.Comparable(t) { // a new field, even an unexported one, can break == and use as a map key
			a.add(name, "comparable")
		}
	case *types.Interface:
		var methods []string
		implementable := true // a new method breaks the implementations in other modules
		for m := range u.Methods() {
			methods = append(methods, m.Name())
			implementable = implementable && m.Exported()
			if m.Exported() {
				a.add(name+"."+m.Name(), "method %s", a.spell(m.Type()))
			}
		}
		if implementable {
			a.add(name, "%s interface = {%s}", head, strings.Join(methods, ", "))
		} else {
			a.add(name, "%s interface", head)
		}
	default:
		a.add(name, "%s %s", head, a.spell(u))
	}
	onValue := types.NewMethodSet(t)
	for selection := range types.NewMethodSet(types.NewPointer(t)).Methods() {
		m := selection.Obj()
		if !m.Exported() || !a.ours(m) && len(selection.Index()) > 1 {
			continue // the embedded field stands for what another module promotes
		}
		receiver := ""
		if onValue.Lookup(m.Pkg(), m.Name()) != nil {
			receiver = " = value receiver"
		}
		a.add(name+"."+m.Name(), "method %s%s", a.spell(m.Type()), receiver)
	}
}

func (a *goAPI) fields(name string, s *types.Struct) {
	for f := range s.Fields() {
		switch {
		case f.Exported() && f.Embedded():
			a.add(name+"."+f.Name(), "field %s = embedded", a.spell(f.Type()))
		case f.Exported():
			a.add(name+"."+f.Name(), "field %s", a.spell(f.Type()))
		case f.Embedded():
			if inner, ok := f.Type().Underlying().(*types.Struct); ok {
				a.fields(name, inner)
			}
		}
	}
}

// spell prints a type without aliases and parameter names. Unlike types.TypeString, it does not vary with Go's version.
func (a *goAPI) spell(t types.Type) string {
	switch t := types.Unalias(t).(type) {
	case *types.Basic:
		return types.Typ[t.Kind()].Name()
	case *types.Named:
		if o := t.Obj(); !o.Exported() && a.ours(o) && !slices.Contains(a.hidden, o) {
			a.hidden = append(a.hidden, o)
		}
		return a.name(t.Obj()) + bracketed(each(t.TypeArgs().Types(), a.spell))
	case *types.TypeParam:
		return fmt.Sprint("$", t.Index())
	case *types.Pointer:
		return "*" + a.spell(t.Elem())
	case *types.Slice:
		return "[]" + a.spell(t.Elem())
	case *types.Array:
		return fmt.Sprintf("[%d]%s", t.Len(), a.spell(t.Elem()))
	case *types.Map:
		return "map[" + a.spell(t.Key()) + "]" + a.spell(t.Elem())
	case *types.Chan:
		return map[types.ChanDir]string{types.SendRecv: "chan ", types.SendOnly: "chan<- ", types.RecvOnly: "<-chan "}[t.Dir()] +
			a.spell(t.Elem())
	case *types.Signature:
		typeOf := func(v *types.Var) string { return a.spell(v.Type()) }
		params := each(t.Params().Variables(), typeOf)
		if t.Variadic() {
			params += "..."
		}
		text := "func" + a.typeParams(t.TypeParams()) + "(" + params + ")"
		if t.Results().Len() > 0 {
			text += " (" + each(t.Results().Variables(), typeOf) + ")"
		}
		return text
	case *types.Struct:
		return "struct{" + each(t.Fields(), func(f *types.Var) string { return f.Name() + " " + a.spell(f.Type()) }) + "}"
	case *types.Interface:
		methods := each(t.ExplicitMethods(), func(m *types.Func) string { return m.Name() + " " + a.spell(m.Type()) })
		return "interface{" + methods + bracketed(each(t.EmbeddedTypes(), a.spell)) + "}"
	case *types.Union:
		return each(t.Terms(), func(term *types.Term) string {
			if term.Tilde() {
				return "~" + a.spell(term.Type())
			}
			return a.spell(term.Type())
		})
	default:
		panic(fmt.Sprintf("unknown kind of type: %T", t))
	}
}

func (a *goAPI) typeParams(list *types.TypeParamList) string {
	return bracketed(each(list.TypeParams(), func(p *types.TypeParam) string { return a.spell(p.Constraint()) }))
}

func each[T any](all iter.Seq[T], text func(T) string) string {
	var texts []string
	for v := range all {
		texts = append(texts, text(v))
	}
	return strings.Join(texts, ", ")
}

func bracketed(list string) string {
	if list == "" {
		return ""
	}
	return "[" + list + "]"
}

var qualifiedName = regexp.MustCompile(`\w[\w./-]*\.\w+`)

// current replaces each type name in a baseline line that has since become an alias with the alias's target.
func (a *goAPI) current(line string) string {
	subject, rest, _ := strings.Cut(line, " ")
	description, _, _ := strings.Cut(rest, " = ")
	return subject + " " + qualifiedName.ReplaceAllStringFunc(description, a.target) + rest[len(description):]
}

func (a *goAPI) target(name string) string {
	dot := strings.LastIndex(name, ".")
	p, err := a.importer.Import(a.module + "/" + name[:dot])
	if err != nil {
		if p, err = a.importer.Import(name[:dot]); err != nil {
			return name
		}
	}
	o, ok := p.Scope().Lookup(name[dot+1:]).(*types.TypeName)
	if !ok || !o.IsAlias() {
		return name
	}
	if alias, ok := o.Type().(*types.Alias); ok && alias.TypeParams().Len() > 0 {
		if named, ok := types.Unalias(alias).(*types.Named); ok {
			return a.name(named.Obj()) // the type arguments follow in the line
		}
	}
	return a.spell(o.Type())
}

var proseConstant = regexp.MustCompile(`^(\S+ const .*?) = "[^ ].* .*"$`)

// withoutProse drops the value of a string constant that has several words, so that it may be reworded.
// A value that starts with a space is kept: it is a fragment that another program searches for.
func withoutProse(fact string) string { return proseConstant.ReplaceAllString(fact, "$1") }
