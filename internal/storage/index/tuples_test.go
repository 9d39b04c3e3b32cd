package index

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// define returns an index on fields of the form path:type.
func define(t testing.TB, fields ...string) *Definition {
	t.Helper()
	d := &Definition{ID: 7, Name: "test"}
	for _, text := range fields {
		path, kind, _ := strings.Cut(text, ":")
		f, err := NewField(path, cmp.Or(Type(kind), Text))
		if err != nil {
			t.Fatal(err)
		}
		d.Fields = append(d.Fields, f)
	}
	return d
}

// tupleOf returns the tuple that a query for the given values selects.
func tupleOf(t rapid.TB, d *Definition, values ...string) Tuple {
	t.Helper()
	s, err := d.Span(Query{Eq: values})
	if err != nil {
		t.Fatal(err)
	}
	return s.Start[rowHeaderBytes:]
}

func TestTuples(t *testing.T) {
	numbers := func(n int) string {
		var list []string
		for i := range n {
			list = append(list, fmt.Sprint(i))
		}
		return "[" + strings.Join(list, ",") + "]"
	}
	for _, c := range []struct {
		fields, value string
		want          []string // tuples, whose values are separated by commas
		outcome       Outcome
	}{
		{"a.b", "\ufeff {\"a\":{\"b\":\"\\u00e9\\u0000\"}}", []string{"é\x00"}, Indexed},
		{"a", `{"a":42}`, []string{"42"}, Indexed},
		{"a", `{"a":4.20e1}`, []string{"4.20e1", "42"}, Indexed},
		{"a", `{"a":true}`, []string{"true"}, Indexed},
		{"a", `{"a":"first","a":"second"}`, []string{"first"}, Indexed},
		{"a", `{"a":["y",null,{},["z"],"x","y"]}`, []string{"x", "y"}, Indexed},
		{"a.b", `{"a":[{"b":2},{"c":3},{"b":[1]},[{"b":4}]]}`, []string{"1", "2"}, Indexed},
		{"a.1", `{"a":["x","y"]}`, []string{"y"}, Indexed},
		{"a*", `{"ab":1,"a*":2}`, []string{"2"}, Indexed},
		{"a:number", `{"a":[12345678901234567890.5,-0.0,"3"]}`, []string{"0", "123456789012345678905e-1"}, Indexed},
		{"a:time", `{"a":"2026-03-01 02:00:00.0000009+02:00"}`, []string{"2026-03-01"}, Indexed},
		{"a b", `{"a":[2,1],"b":["y","x"]}`, []string{"1,x", "1,y", "2,x", "2,y"}, Indexed},
		{"a", `{"a":1`, nil, NotJSON},
		{"a", ``, nil, NotJSON},
		{"a", `"{\"a\":1}"`, nil, MissingField},
		{"a b", `{"a":1,"b":null}`, nil, MissingField},
		{"a", `{"a":[]}`, nil, MissingField},
		{"a", `{"a":{}}`, nil, WrongType},
		{"a:number", `{"a":"3"}`, nil, WrongType},
		{"a:time", `{"a":"2026-02-30"}`, nil, WrongType},
		{"a", `{"a":["x","` + strings.Repeat("x", MaxValueBytes+1) + `"]}`, nil, TooLong},
		{"a:number", `{"a":1e40000}`, nil, TooLong},
		{"a:number", `{"a":1e99999999999}`, nil, WrongType},
		{"a", `{"a":` + numbers(MaxRowsPerDocument+1) + `}`, nil, TooLong},
		{"a b", `{"a":` + numbers(16) + `,"b":` + numbers(17) + `}`, nil, TooLong},
	} {
		d := define(t, strings.Fields(c.fields)...)
		var want []Tuple
		for _, values := range c.want {
			want = append(want, tupleOf(t, d, strings.Split(values, ",")...))
		}
		got, outcome := d.Tuples([]byte("k"), &Value{Bytes: []byte(c.value)})
		if outcome != c.outcome || !slices.EqualFunc(got, want, func(a, b Tuple) bool { return bytes.Equal(a, b) }) {
			t.Errorf("%s of %.80s: got %q and outcome %d, want %q and %d", c.fields, c.value, got, outcome, want, c.outcome)
		}
	}
	if _, outcome := define(t, "a").Tuples(make([]byte, 2040), &Value{Bytes: []byte(`{"a":1}`)}); outcome != TooLong {
		t.Errorf("a key that does not fit in a row has the outcome %d", outcome)
	}
}

func TestEncodingPreservesOrder(t *testing.T) {
	texts := rapid.StringOfN(rapid.SampledFrom([]rune("\x00\x01aé")), 0, 4, -1)
	numbers := rapid.StringMatching(`-?[019]{1,3}(\.[019]{1,3})?(e-?[0-9]{1,2})?`)
	times := rapid.Map(rapid.Int64Range(-1e15, 1e15), func(micros int64) string {
		return time.UnixMicro(micros).UTC().Format("2006-01-02T15:04:05.000000Z")
	})
	compareNumbers := func(a, b string) int {
		x, _ := new(big.Rat).SetString(a)
		y, _ := new(big.Rat).SetString(b)
		return x.Cmp(y)
	}
	d := define(t, "a", "b:number", "c:time")
	rapid.Check(t, func(t *rapid.T) {
		a := []string{texts.Draw(t, "text"), numbers.Draw(t, "number"), times.Draw(t, "time"), "k" + texts.Draw(t, "key")}
		b := []string{texts.Draw(t, "text"), numbers.Draw(t, "number"), times.Draw(t, "time"), "k" + texts.Draw(t, "key")}
		copy(b, a[:rapid.IntRange(0, 3).Draw(t, "equal fields")])
		want := cmp.Or(cmp.Compare(a[0], b[0]), compareNumbers(a[1], b[1]), cmp.Compare(a[2], b[2]), cmp.Compare(a[3], b[3]))
		first := Row{Index: d.ID, Tuple: tupleOf(t, d, a[:3]...), Key: []byte(a[3]), Seq: 256, HasSiblings: true}
		second := Row{Index: d.ID, Tuple: tupleOf(t, d, b[:3]...), Key: []byte(b[3]), Seq: 255}
		key := first.AppendKey(nil)
		if got := bytes.Compare(key, second.AppendKey(nil)); got != cmp.Or(want, 1) {
			t.Errorf("the rows compare as %d, and their values as %d", got, want)
		}
		if parsed, ok := d.ParseRow(key); !ok || fmt.Sprint(parsed) != fmt.Sprint(first) || len(key) != RowKeyBytes(first.Tuple, first.Key) {
			t.Errorf("%v is parsed as %v, %t", first, parsed, ok)
		}
	})
}

// TestRowFormat guards the stored format.
func TestRowFormat(t *testing.T) {
	d := define(t, "a", "b:number", "c:time")
	row := Row{Index: d.ID, Tuple: tupleOf(t, d, "x\x00", "-12.5", "1970-01-01T00:00:01Z"), Key: []byte("k"), Seq: 9}
	const want = "ffffffffffffffffffffffff 02 00000007 7800ff0001 017ffdcecdcaff 80000000000f4240 6b0001 0000000000000009 00"
	if got := hex.EncodeToString(row.AppendKey(nil)); got != strings.ReplaceAll(want, " ", "") {
		t.Errorf("got %s, want %s", got, want)
	}
}

func FuzzParseRow(f *testing.F) {
	d := define(f, "a", "b:number", "c:time")
	f.Add((&Row{Index: d.ID, Tuple: tupleOf(f, d, "x", "-1", "2026-03-01"), Key: []byte("k\x00")}).AppendKey(nil))
	f.Fuzz(func(t *testing.T, key []byte) {
		if row, ok := d.ParseRow(key); ok && !bytes.Equal(row.AppendKey(nil), key) {
			t.Errorf("%x is parsed as %v", key, row)
		}
	})
}
