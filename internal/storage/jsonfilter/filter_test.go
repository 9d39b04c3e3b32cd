package jsonfilter

import (
	"errors"
	"fmt"
	"math/big"
	"strings"
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"
)

const payment = `{"id":9007199254740993, "amount":10.50, "fee":0.1, "limit":1e2, "debt":-3, "price":"12.30", "paid":true,
	"note":null, "name":"J\u00fcrgen Doe", "tags":["a",2,null], "user":{"id":42,"in":1}, "items":[{"sku":"x"}],
	"at":"2026-03-01T01:00:00+02:00", "day":"2026-03-01", "a-b":1, "a.b":2, "":3, "by":{"0":"zero"}, "total":10.5,
	"faces":["😀"]}`

func mustParse(t testing.TB, text string) *Condition {
	t.Helper()
	c, err := Parse(text)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return c
}

func TestFilterMeaning(t *testing.T) {
	for want, filters := range map[bool][]string{
		true: {
			`id == 9007199254740993`, `id > 9007199254740992`, `id < 99999999999999999999999`, `amount == 10.5`, `fee == 1e-1`,
			`fee < 0.10000000000000001`, `limit == 100`, `limit == 1e+2`, `debt < -2.5`, `10 < amount`, `amount <= 10.5`,
			`number(price) == 12.3`, `number(amount) > 10`, `paid == true`, `note == null`, `missing == nil`, `missing != 1`,
			`tags != null`, `name == 'Jürgen Doe'`, `name > "J"`, `"a" in tags`, `2.0 in tags`, `null in tags`, `"b" not in tags`,
			`tags[0] == "a"`, `items[0].sku in ["y", "x"]`, `user.id not in [1, "42"]`, `$.user.id == 42`, `user.in == 1`,
			`$["a-b"] == 1`, `$["a.b"] == 2`, `$[""] == 3`, `by["0"] == "zero"`, `$.amount == $.total`, `$.amount > $.fee`,
			`at < date("2026-03-01")`, `at == date("2026-02-28T23:00:00Z")`, `date($.at) < date($.day)`, `day in [date("2026-03-01")]`,
			`"\ud83d\ude00" in faces`, `not amount > 11`, `!(paid == false) && id > 0`, `paid == true or id == 1 and id == 2`, "id > 0\nand not\t(id in [])",
		},
		false: {
			`id == 9007199254740992`, `fee == 0.10000000000000001`, `amount > 10.5`, `price > 1`, `price < 1`, `amount == "10.50"`,
			`missing < 1`, `missing >= 1`, `note > 0`, `note != null`, `tags == "a"`, `"a" in name`, `"id" in user`, `by[0] == "zero"`,
			`tags["0"] == "a"`, `tags[9] == "a"`, `name > date("2000-01-01")`, `number(name) == 0`, `$.nope == $.neither`,
			`(paid == true or id == 1) and id == 2`, `$["*"] == 1`, `$["@this"] != null`, `tags["#"] == 3`, `$.paid >= $.paid`,
		},
	} {
		for _, text := range filters {
			if got := (Set{mustParse(t, text)}).Test([]byte(payment)).IsMatch(); got != want {
				t.Errorf("%s: got %v", text, got)
			}
		}
	}
	for value, want := range map[string]bool{`5`: true, "\ufeff {}\n": true, ``: false, `text`: false, `{"a":1`: false, `{} {}`: false} {
		if got := (Set{mustParse(t, `a != 2`)}).Test([]byte(value)).IsMatch(); got != want {
			t.Errorf("a != 2 on %q: got %v", value, got)
		}
	}
}

func TestSyntaxErrors(t *testing.T) {
	for text, want := range map[string]string{
		``:                           "position 1: expected a field or a value, but the filter ends",
		`a > 1 AND b > 2`:            `position 7: expected and, or, or the end of the filter, but found "AND"; write and in lower case`,
		`NOT a > 1`:                  "write not in lower case",
		`ü = 1`:                      "position 3: expected a comparison such as",
		`a:1`:                        "compare with ==",
		`a <> 1`:                     "write !=",
		`a == “x”`:                   "position 6: “ is a typographic quote",
		`a == "x`:                    "not terminated",
		`status == open`:             `position 11: write "open" for a string`,
		`a in tags`:                  "for a string",
		`a in [x]`:                   `write "x" for a string`,
		`a in (1, 2)`:                "square brackets",
		`"status" == "open"`:         "needs a field",
		`paid`:                       "position 5: expected a comparison",
		`paid == True`:               "lower case",
		`a > null`:                   "has no order",
		`at > 2026-03-01`:            "position 10: expected and, or",
		`at > date("yesterday")`:     "position 11: date requires",
		`date(at) > "2026-03-01"`:    "compare number",
		`tags.0 == "a"`:              "tags[0]",
		`tags[-1] == "a"`:            "an index of 0 or more",
		`tags contains "a"`:          `"a" in tags`,
		`len(tags) > 1`:              "unknown function",
		`a == 0x10`:                  "not a decimal number",
		`a == 1 // b`:                "position 8: comments",
		`1 < a < 3`:                  "position 7",
		`(a == 1`:                    "expected )",
		"a == '\xff'":                "position 7: invalid UTF-8",
		strings.Repeat("(", 100):     "nested",
		strings.Repeat(" ", 5000):    "at most 4096 bytes",
		strings.Repeat("a>1||", 200): "more than 256",
	} {
		if _, err := Parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40s: got %v, want %s", text, err, want)
		}
	}
}

func TestHints(t *testing.T) {
	for where, want := range map[string]string{
		`amount:<>5`: `amount != 5`, `paid:True`: `paid == true`, `amount:>10`: `amount > 10`, `amount:<= 10.5`: `amount <= 10.5`,
		`tags[0]:a`: `tags[0] == "a"`, `tags[*]:a`: `"a" in tags`, `$.user.id:42`: `user.id == 42`,
		`$.a-b:1`: `$["a-b"] == 1`, `items[0].sku:"x"`: `items[0].sku == "x"`,
		`at:>2026-02-28T22:00:00Z`: `at > date("2026-02-28T22:00:00Z")`, `user.id: 42`: `user.id == 42`,
		`at > date("2026-01-01T00:00:00Z")`: `at > date("2026-01-01T00:00:00Z")`,
		`assignee:ann`:                      "", `tags.0:a`: "", `amount:10.5`: "", `paid:true`: "", `at:10:30`: "", `name:Jane Doe`: "", `a-b:`: "",
	} {
		c, err := ParseWhere(where)
		if err != nil {
			t.Fatal(err)
		}
		if _, got, _ := strings.Cut(Set{c}.Hint(), "the filter "); got != want {
			t.Errorf("%s: got %q, want %q", where, got, want)
		}
	}
	for filter, want := range map[string]bool{
		`a > "10"`: true, `b == 1 and not ("1.5" < a or b == 2)`: true, `a > 10`: false, `a == "10"`: false, `a != "10"`: false, `a > "2026-03-01"`: false,
	} {
		if got := (Set{mustParse(t, filter)}).Hint(); (got != "") != want {
			t.Errorf("%s: got %q", filter, got)
		}
	}
}

func TestEvaluationInStepsStops(t *testing.T) {
	stop, pauses := errors.New("stop"), 0
	verdict, err := Set{mustParse(t, `not (a == 1 or a == 2 or a == 3)`)}.TestInSteps([]byte(`{}`), func() error {
		if pauses++; pauses == 2 {
			return stop
		}
		return nil
	})
	if verdict.IsMatch() || !errors.Is(err, stop) || pauses != 2 {
		t.Errorf("got %v, %v after %d pauses", verdict, err, pauses)
	}
}

func TestDecimalsCompareLikeRationals(t *testing.T) {
	numbers := rapid.StringMatching(`-?[019]{1,20}(\.[019]{1,20})?([eE][-+]?[0-2]?[0-9])?`)
	rapid.Check(t, func(t *rapid.T) {
		a, b := numbers.Draw(t, "a"), numbers.Draw(t, "b")
		x, _ := parseDecimal(a)
		y, _ := parseDecimal(b)
		p, _ := new(big.Rat).SetString(a)
		q, _ := new(big.Rat).SetString(b)
		if got, want := x.Compare(y), p.Cmp(q); got != want {
			t.Fatalf("got %d, want %d", got, want)
		}
	})
}

// FuzzFilter checks that errors have a position in the text, that negation inverts a filter, and
// that both ways to evaluate it agree.
func FuzzFilter(f *testing.F) {
	for _, text := range []string{`amount > 10 and not ("a" in tags or $.a.b[0] in [1, null])`, `at < date("2026-03-01")`, `$.tags[*]:>1`} {
		f.Add(text, []byte(payment))
	}
	f.Fuzz(func(t *testing.T, text string, value []byte) {
		c, err := Parse(text)
		if err != nil {
			if e, ok := errors.AsType[*SyntaxError](err); !ok || e.Position < 1 || e.Position > utf8.RuneCountInString(text)+1 {
				t.Fatal(err)
			}
			if c, err = ParseWhere(text); err != nil {
				return
			}
		}
		verdict := Set{c}.Test(value)
		if inSteps, _ := (Set{c}).TestInSteps(value, func() error { return nil }); verdict != inSteps {
			t.Fatalf("Test gives %v, but TestInSteps gives %v", verdict, inSteps)
		}
		Set{c}.Hint() // must not panic
		if not, err := Parse(fmt.Sprintf("not (%s)", text)); err == nil && c.Param == "filter" && verdict.IsMatch() && (Set{not}).Test(value).IsMatch() {
			t.Fatal("a filter and its negation both match")
		}
	})
}

func BenchmarkFilter(b *testing.B) {
	set, value := Set{mustParse(b, `amount > 10 and "b" in tags`)}, []byte(payment)
	for b.Loop() {
		set.Test(value)
	}
}
