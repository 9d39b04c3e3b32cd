package jsonfilter

import (
	"slices"
	"strconv"
	"strings"

	"github.com/expr-lang/expr/parser/lexer"
	"github.com/expr-lang/expr/parser/utils"
	"github.com/tidwall/gjson"
)

// Limits of a filter.
const (
	MaxLength = 4096 // bytes
	// MaxCost bounds the passes over a value. Each name or index in a path costs 1, and so does
	// each comparison and every 16 elements of a list.
	MaxCost  = 256
	maxDepth = 32
)

// Parse parses a filter expression. Errors are of type *SyntaxError.
//
//	or      = and { ("or" | "||") and }
//	and     = unary { ("and" | "&&") unary }
//	unary   = ("not" | "!") unary | "(" or ")" | test
//	test    = operand ("==" | "!=" | "<" | "<=" | ">" | ">=") operand
//	        | operand ["not"] "in" (field | "[" literal { "," literal } "]")
//	operand = field | literal | ("date" | "number") "(" operand ")"
//	field   = (name | "$") { "." name | "[" (index | string) "]" }
func Parse(text string) (*Condition, error) {
	tokens, err := tokenize(text)
	if err != nil {
		return nil, err
	}
	p := parser{tokenStream: tokens}
	root := p.parseOr()
	if p.peek().Kind != lexer.EOF {
		p.failExpecting(p.peek(), "and, or, or the end of the filter")
	}
	if p.err != nil {
		return nil, p.err
	}
	return &Condition{Param: "filter", Text: text, Root: root, cost: p.cost, arraySearches: p.arraySearches,
		comparesTimes: p.comparesTimes}, nil
}

type parser struct {
	tokenStream
	depth, cost, arraySearches int
	comparesTimes              bool
}

func (p *parser) addCost() {
	p.cost++
	if p.cost > MaxCost {
		p.fail(p.peek(), "the filter has more than %d comparisons and field names; use in [...] for a list of values", MaxCost)
	}
}

func (p *parser) parseOr() Node {
	nodes := Or{p.parseAnd()}
	for p.accept("or", "||") {
		nodes = append(nodes, p.parseAnd())
	}
	if len(nodes) == 1 {
		return nodes[0]
	}
	return nodes
}

func (p *parser) parseAnd() Node {
	nodes := And{p.parseUnary()}
	for p.accept("and", "&&") {
		nodes = append(nodes, p.parseUnary())
	}
	if len(nodes) == 1 {
		return nodes[0]
	}
	return nodes
}

func (p *parser) parseUnary() Node {
	p.depth++
	if p.depth > maxDepth {
		p.fail(p.peek(), "the filter is nested more than %d levels deep", maxDepth)
	}
	defer func() { p.depth-- }()
	switch {
	case p.accept("not", "!"):
		return &Not{p.parseUnary()}
	case p.accept("("):
		defer p.expect(")")
		return p.parseOr()
	}
	return p.parseTest()
}

func (p *parser) parseTest() Node {
	p.addCost()
	left := p.parseOperand()
	switch op := p.peek(); {
	case p.accept("in"):
		return p.parseMembership(left)
	case p.accept("not"):
		p.expect("in")
		return &Not{p.parseMembership(left)}
	case p.accept("!="):
		return &Not{p.parseComparison(left, "==")}
	case p.accept("==", "<", "<=", ">", ">="):
		return p.parseComparison(left, op.Value)
	case left.first.Is(lexer.Identifier, "NOT", "Not"):
		p.failExpecting(left.first, "a comparison")
	default:
		p.failExpecting(op, "a comparison such as == true, > 10 or in [1, 2]")
	}
	return nil
}

// parsedOperand is an operand with the first token of its field or literal.
type parsedOperand struct {
	Operand
	first lexer.Token
}

func (p *parser) parseComparison(left parsedOperand, op string) Node {
	if op == "<" && p.peek().Is(lexer.Operator, ">") {
		p.fail(p.peek(), "<> is not an operator; write !=")
	}
	right := p.parseOperand()
	p.checkOperands(left, right)
	if !left.IsField {
		left, right, op = right, left, strings.NewReplacer("<", ">", ">", "<").Replace(op)
	}
	switch kind := right.Literal.Kind; {
	case right.IsField:
	case op != "==" && (kind == Null || kind == Bool):
		p.fail(right.first, "%s has no order; compare it with == or !=", right.first.Value)
	default:
		p.checkLiteral(left, right)
	}
	return &Compare{op, left.Operand, right.Operand}
}

// checkOperands rejects the pairs of operands that result from missing or misplaced quotes, and
// that would otherwise match nothing.
func (p *parser) checkOperands(left, right parsedOperand) {
	if !left.IsField && !right.IsField {
		p.fail(left.first, `a comparison needs a field; write its name without quotes, or as $["name"]`)
	}
	for _, o := range []parsedOperand{right, left} {
		if name := o.first.Value; left.IsField && right.IsField && name != "$" {
			p.fail(o.first, "write %q for a string, or start both sides with $. to compare two fields, as in $.%s", name, name)
		}
	}
}

// checkLiteral rejects a literal that a converted field can never equal.
func (p *parser) checkLiteral(field, literal parsedOperand) {
	if field.As != Null && literal.Literal.Kind != Null && literal.Literal.Kind != field.As {
		p.fail(literal.first, `compare number(...) with a number, and date(...) with a time such as date("2026-03-01")`)
	}
}

func (p *parser) parseMembership(left parsedOperand) Node {
	if p.peek().Is(lexer.Bracket, "(") {
		p.fail(p.peek(), "write a list in square brackets, such as [1, 2]")
	}
	if !p.accept("[") {
		array := p.parseOperand()
		if !array.IsField || array.As != Null {
			p.fail(array.first, "in requires a list such as [1, 2], or a field that holds an array")
		}
		p.checkOperands(left, array)
		p.arraySearches++
		return &Contains{left.Operand, array.Operand}
	}
	p.checkOperands(left, parsedOperand{})
	n := &OneOf{Field: left.Operand}
	for more := !p.peek().Is(lexer.Bracket, "]"); more; more = p.accept(",") {
		item := p.parseOperand()
		if item.IsField {
			p.fail(item.first, "a list cannot contain a field; write %q for a string", item.first.Value)
		}
		if len(n.List) > 0 && (n.List[0].Kind == Time) != (item.Literal.Kind == Time) {
			p.fail(item.first, "a list cannot mix times with other values")
		}
		p.checkLiteral(left, item)
		n.List = append(n.List, item.Literal)
		if len(n.List)%16 == 0 {
			p.addCost()
		}
	}
	p.expect("]")
	return n
}

func (p *parser) parseOperand() parsedOperand {
	t := p.next()
	if t.Kind != lexer.Identifier || !p.peek().Is(lexer.Bracket, "(") {
		return p.parseFieldOrLiteral(t)
	}
	kind, remedy := Number, "a decimal number"
	switch t.Value {
	case "number":
	case "date":
		p.comparesTimes = true
		kind, remedy = Time, `a date such as "2026-03-01", or a time with a zone such as "2026-03-01T10:00:00+02:00" (+ is %2B in a URL)`
	default:
		p.fail(t, "unknown function %.40q; the functions are date and number%s", t.Value, adviceFor(t))
	}
	p.next()
	o := p.parseFieldOrLiteral(p.next())
	if o.IsField {
		o.As = kind
	} else {
		o.Literal = o.Literal.convert(kind)
		if o.Literal.Kind != kind {
			p.fail(o.first, "%s requires %s", t.Value, remedy)
		}
	}
	p.expect(")")
	return o
}

func (p *parser) parseFieldOrLiteral(t lexer.Token) parsedOperand {
	o := parsedOperand{first: t}
	switch {
	case t.Kind == lexer.String:
		o.Literal = Value{Kind: String, Text: t.Value}
	case t.Kind == lexer.Number:
		o.Literal = p.parseNumber("", t)
	case t.Is(lexer.Operator, "-") && p.peek().Kind == lexer.Number:
		o.Literal = p.parseNumber("-", p.next())
	case t.Is(lexer.Identifier, "true", "false"):
		o.Literal = Value{Kind: Bool, Text: t.Value}
	case t.Is(lexer.Identifier, "null", "nil"):
	case t.Kind == lexer.Identifier && isConstantName(t.Value):
		p.fail(t, "write true, false and null in lower case, or $.%s for a field", t.Value)
	case t.Kind == lexer.Identifier:
		o.IsField, o.Path = true, p.parsePath(t.Value)
	default:
		p.failExpecting(t, "a field or a value")
	}
	return o
}

func isConstantName(name string) bool {
	return slices.Contains([]string{"true", "false", "null", "nil"}, strings.ToLower(name))
}

func (p *parser) parseNumber(sign string, t lexer.Token) Value {
	d, ok := parseDecimal(sign + strings.ReplaceAll(t.Value, "_", ""))
	if !ok {
		p.fail(t, "%.40s is not a decimal number", t.Value)
	}
	return Value{Kind: Number, Number: d}
}

func (p *parser) parsePath(first string) (path []Step) {
	add := func(name string, isIndex bool) {
		p.addCost()
		path = append(path, Step{name, isIndex, gjson.Escape(name)})
	}
	if first != "$" {
		add(first, false)
	}
	for {
		switch {
		case p.accept(".", "?."):
			t := p.next()
			if t.Kind != lexer.Identifier && (t.Kind != lexer.Operator || !utils.IsValidIdentifier(t.Value)) {
				p.failExpecting(t, "a field name")
			}
			add(t.Value, false)
		case p.accept("["):
			t := p.next()
			if _, err := strconv.ParseUint(t.Value, 10, 31); t.Kind != lexer.String && (t.Kind != lexer.Number || err != nil) {
				p.fail(t, `expected an index of 0 or more, or a quoted name; test a list of strings with "a" in tags, and a list of objects with an index query`)
			}
			add(t.Value, t.Kind == lexer.Number)
			p.expect("]")
		default:
			return path
		}
	}
}
