package jsonfilter

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/expr-lang/expr/file"
	"github.com/expr-lang/expr/parser/lexer"
)

// A SyntaxError describes why a filter cannot be parsed.
type SyntaxError struct {
	Position int // in characters, starting at 1
	Cause    string
}

// Error implements error.
func (e *SyntaxError) Error() string { return fmt.Sprintf("at position %d: %s", e.Position, e.Cause) }

// tokenStream is a cursor over the tokens of a filter. After the first error it stays at the end,
// so the parser unwinds without checking for errors at each step.
type tokenStream struct {
	tokens []lexer.Token // the last one is EOF
	err    *SyntaxError
}

// tokenize splits text into tokens. It rejects Expr's comments, which would silently drop the rest
// of an unquoted URL or path.
func tokenize(text string) (tokenStream, error) {
	runes := []rune(text)
	switch {
	case len(text) > MaxLength:
		return tokenStream{}, &SyntaxError{utf8.RuneCountInString(text[:MaxLength]) + 1, fmt.Sprintf("a filter can have at most %d bytes", MaxLength)}
	case !utf8.ValidString(text):
		return tokenStream{}, &SyntaxError{len([]rune(text[:strings.IndexRune(text, utf8.RuneError)])) + 1, "invalid UTF-8"}
	}
	tokens, err := lexer.Lex(file.NewSource(text))
	if e, ok := errors.AsType[*file.Error](err); ok {
		at := max(0, min(e.From, len(runes)))
		if at < len(runes) && strings.ContainsRune("“”„‘’‚«»", runes[at]) {
			return tokenStream{}, &SyntaxError{at + 1, fmt.Sprintf(`%c is a typographic quote; use " or '`, runes[at])}
		}
		return tokenStream{}, &SyntaxError{at + 1, e.Message}
	}
	if err != nil || len(tokens) == 0 {
		return tokenStream{}, &SyntaxError{1, "unreadable filter"}
	}
	tokens[len(tokens)-1].Location = file.Location{From: len(runes), To: len(runes)}
	at := 0
	for i, t := range tokens {
		for ; at < min(t.From, len(runes)); at++ {
			if !unicode.IsSpace(runes[at]) {
				return tokenStream{}, &SyntaxError{at + 1, "comments are not supported; a string needs quotes"}
			}
		}
		at = t.To
		if t.Kind == lexer.String && strings.ContainsRune(t.Value, utf8.RuneError) {
			if !joinSurrogates(&tokens[i], string(runes[t.From:min(t.To, len(runes))])) {
				return tokenStream{}, &SyntaxError{t.From + 1, "a string with a surrogate pair must be a JSON string"}
			}
		}
	}
	return tokenStream{tokens: tokens}, nil
}

// joinSurrogates decodes a string token as JSON if its source may contain an escaped surrogate pair.
// JSON encoders write such pairs, and Expr replaces each half with U+FFFD.
func joinSurrogates(t *lexer.Token, source string) (ok bool) {
	return !strings.Contains(strings.ToLower(source), `\ud`) || json.Unmarshal([]byte(source), &t.Value) == nil
}

func (s *tokenStream) peek() lexer.Token { return s.tokens[0] }

func (s *tokenStream) next() lexer.Token {
	t := s.tokens[0]
	if len(s.tokens) > 1 {
		s.tokens = s.tokens[1:]
	}
	return t
}

// accept consumes the next token if it is one of the given operators or brackets.
func (s *tokenStream) accept(symbols ...string) bool {
	ok := s.peek().Is(lexer.Operator, symbols...) || s.peek().Is(lexer.Bracket, symbols...)
	if ok {
		s.next()
	}
	return ok
}

func (s *tokenStream) expect(symbol string) {
	if !s.accept(symbol) {
		s.failExpecting(s.peek(), symbol)
	}
}

func (s *tokenStream) fail(t lexer.Token, format string, args ...any) {
	if s.err == nil {
		s.err = &SyntaxError{t.From + 1, fmt.Sprintf(format, args...)}
	}
	s.tokens = s.tokens[len(s.tokens)-1:]
}

func (s *tokenStream) failExpecting(t lexer.Token, want string) {
	if t.Kind == lexer.EOF {
		s.fail(t, "expected %s, but the filter ends", want)
		return
	}
	s.fail(t, "expected %s, but found %.40q%s", want, t.Value, adviceFor(t))
}

// adviceFor returns the remedy for a token from another query language, or "".
func adviceFor(t lexer.Token) string {
	if t.Kind == lexer.String {
		return ""
	}
	switch word := strings.ToLower(t.Value); word {
	case "and", "or", "not", "in":
		if word != t.Value {
			return "; write " + word + " in lower case"
		}
	case "=", ":", "is", "eq":
		return "; compare with == or !="
	case "&":
		return "; write and"
	case "|":
		return "; write or"
	case "contains", "has":
		return `; test an array with "a" in tags`
	case "between":
		return "; write a >= 1 and a <= 9"
	case "+":
		return "; there is no arithmetic, and a space in a URL is %20"
	case "-":
		return `; there is no arithmetic: write a time as date("2026-03-01") and a name with a hyphen as $["a-b"]`
	}
	if t.Kind == lexer.Number && t.Value[0] == '.' {
		return "; write an index as tags[0]"
	}
	return ""
}
