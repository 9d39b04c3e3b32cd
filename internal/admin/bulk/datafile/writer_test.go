package datafile

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func write(o WriteOptions, records ...Record) (file, notes string, err error) {
	var out strings.Builder
	o.Note = func(text string) { notes += text }
	w := NewWriter(&out, o)
	for _, pass := range []func(Record) error{w.Survey, w.Write} {
		for _, r := range records {
			if err := pass(r); err != nil {
				return out.String(), notes, err
			}
		}
	}
	err = w.Close()
	return out.String(), notes, err
}

func values(texts ...string) (out []Record) {
	for i, text := range texts {
		out = append(out, Record{Key: strconv.Itoa(i), Value: []byte(text)})
	}
	return out
}

func TestFormulasAreEscaped(t *testing.T) {
	for cell, want := range map[string]string{
		"=1+1": "'=1+1", "@A1": "'@A1", "-2+3": "'-2+3", "+A1": "'+A1", " =A1": "' =A1", "\t=A1": "\"'\t=A1\"", "＝A1": "'＝A1",
		"x;=A1": `"x;=A1"`, "-5": "-5", "+1.5e-3": "+1.5e-3", "-1.234,5": `"-1.234,5"`, "-.5%": "-.5%", "-": "-", "'a": "'a",
		"-$400.00": "-$400.00", "-£2.50": "-£2.50", "-3.20 €": "-3.20 €", "+$1,200": `"+$1,200"`,
		"-$A$1": "'-$A$1", "-R$5": "'-R$5", "-EUR5": "'-EUR5", "-$5+A1": "'-$5+A1", "-$5:$7": "'-$5:$7", "=$5": "'=$5",
		"'-$400.00": "''-$400.00", " -$5 ": " -$5 ",
	} {
		got, _, err := write(WriteOptions{Format: CSV}, values(string(appendField([]byte("{"), cell, cell))+"}")...)
		if err != nil || got != want+"\n"+want+"\n" {
			t.Errorf("%q: %q, %v", cell, got, err)
		}
	}
}

func TestShapes(t *testing.T) {
	mixed := values(`{"a":1.0,"b":null}`, "{\"c\":[1],\n\"a\":\"=x\"}")
	for _, c := range []struct {
		o               WriteOptions
		records         []Record
		want, wantNotes string
	}{
		{WriteOptions{Format: CSV, Exact: true}, mixed, "a,b,c\n1.0,,\n=x,,[1]\n", "not strings"},
		{WriteOptions{Format: CSV}, mixed[:1], "a,b\n1.0,\n", "not strings"},
		{WriteOptions{Format: TSV, KeyColumn: "k"}, mixed, "k\ta\tb\tc\n0\t1.0\t\t\n1\t'=x\t\t[1]\n", "formulas"},
		{WriteOptions{Format: CSV, KeyColumn: "a"}, mixed, "", "conflicts with --key-column"},
		{WriteOptions{Shape: ShapeRows}, mixed[1:], `{"c":[1],"a":"=x"}` + "\n", ""},
		{WriteOptions{Shape: ShapeRows}, values("{"), "", "not a JSON object"},
		{WriteOptions{Format: CSV}, values("{}", "\xff"), "key,value,value_b64\n0,{},\n1,,/w==\n", "empty row"},
		{WriteOptions{Format: CSV, Shape: ShapeRows}, values(`{"a":1,"a":2}`), "", "two fields"},
		{WriteOptions{Format: JSON}, nil, "[]\n", ""},
	} {
		got, notes, err := write(c.o, c.records...)
		if err != nil {
			notes = err.Error()
		}
		if got != c.want || !strings.Contains(notes, c.wantNotes) {
			t.Errorf("%+v: %q, %q", c.o, got, notes)
		}
	}
}

func TestWriteReadRoundTrip(t *testing.T) {
	text := rapid.StringOf(rapid.RuneFrom([]rune("a1 ,;|\t\r\n\"'\\=-{}\x00é\ufeff\ufffd")))
	content := rapid.OneOf(text, rapid.Map(rapid.SliceOf(rapid.Byte()), func(b []byte) string { return string(b) }))
	rapid.Check(t, func(t *rapid.T) {
		o := WriteOptions{Exact: true, CRLF: rapid.Bool().Draw(t, "crlf"), BOM: rapid.Bool().Draw(t, "bom"),
			Format: rapid.SampledFrom([]Format{CSV, TSV, NDJSON, JSON}).Draw(t, "format"),
			Shape:  rapid.SampledFrom([]Shape{ShapeEntries, ShapeRows}).Draw(t, "shape")}
		var want, got []Record
		// Random cells can look like anything. These options say that they are all data.
		back := ReadOptions{Multiline: true, Totals: Keep, FormulaEscapes: Keep}
		for range rapid.IntRange(0, 5).Draw(t, "records") {
			r := Record{Key: "k" + content.Draw(t, "key"), Value: []byte(content.Draw(t, "value")), ContentType: text.Draw(t, "type")}
			if o.Shape == ShapeRows {
				back.Key, _ = ParseTemplate("{id}")
				r.Key, r.ContentType = "k"+text.Draw(t, "id"), "application/json"
				r.Value = append(appendField(appendField([]byte("{"), "a;b", text.Draw(t, "cell")), "id", r.Key), '}')
			}
			want = append(want, r)
		}
		file, notes, err := write(o, want...)
		if err != nil || notes != "" {
			t.Fatal(notes, err)
		}
		err = ReadRecords(strings.NewReader(file), "", back, func(r Record) error {
			r.Value = bytes.Clone(r.Value)
			got = append(got, r)
			return nil
		})
		same := func(a, b Record) bool {
			return a.Key == b.Key && bytes.Equal(a.Value, b.Value) && a.ContentType == b.ContentType
		}
		if err != nil || !slices.EqualFunc(got, want, same) {
			t.Fatalf("%q: %v, %v", file, got, err)
		}
	})
}
