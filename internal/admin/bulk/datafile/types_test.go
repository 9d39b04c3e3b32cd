package datafile

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"
)

func TestColumnTypes(t *testing.T) {
	paris, err := time.LoadLocation("Europe/Paris")
	if err != nil {
		t.Fatal(err)
	}
	infer := TypeOptions{Infer: true}
	named := func(as Type) TypeOptions { return TypeOptions{Named: map[string]Type{"V": as}} }
	century := func(first int, order string) TypeOptions {
		return TypeOptions{Infer: true, Century: first, DateOrder: order}
	}
	for _, c := range []struct {
		cells         string // of one column, separated by |
		o             TypeOptions
		want, message string // a message without values is an error
	}{
		{"12.50|-3", TypeOptions{}, `"12.50"|"-3"`, `the numbers in "v" are stored as text; --infer-types`},
		{"12.50|NA||.5|1e-05|9007199254740993.10", infer, "12.50|null|null|0.5|1e-05|9007199254740993.10", "id:text,v:number"},
		{"1.234|1 000,5|3,00-|−2 €", infer, "1234|1000.5|-3.00|-2", ""},
		{"($98,000.00)|-$5|1,23,456|1'000", infer, "-98000.00|-5|123456|1000", ""},
		{"5|1.234", infer, "", `line 3: "1.234" in the column "v" is ambiguous; --decimal-mark '.' reads it as 1.234, and --decimal-mark ',' as 1234`},
		{"1.234", TypeOptions{Infer: true, DecimalMark: ","}, "1234", ""},
		{strings.Repeat("7|", 200) + "007", infer, strings.Repeat(`"7"|`, 200) + `"007"`, "v:text"},
		{"4111111111111111", infer, `"4111111111111111"`, ""},
		{"+4930123456", infer, `"+4930123456"`, ""},
		{"10.100.200.123", infer, `"10.100.200.123"`, ""},
		{"1.234.567.890", infer, "1234567890", ""},
		{"612 345 678", infer, `"612 345 678"`, ""},
		{"$5", infer, "5", `without their currency or unit: $ in "v"`},
		{"-3,30 EUR|EUR -1,00|(2,5 EUR)|4,00 EUR-|7", named(Number), "-3.30|-1.00|-2.5|-4.00|7", `or unit: EUR in "v"`},
		{"CHF 1'234.50|-CHF2", named(Number), "1234.50|-2", ""},
		{"R$ 5,00|-R$ 1.000,00", named(Number), "5.00|-1000.00", ""},
		{"12,50 kr|1 000,00 kr", named(Number), "12.50|1000.00", ""},
		{"EUR .50|EUR 1.5", named(Number), "0.50|1.5", ""},
		{"S/. 5", named(Number), "5", ""},
		{"5 VES", named(Number), "5", ""},
		{"5 EUR|5 USD", named(Number), "", "is not a number"},
		{"5 EUR|5 €", named(Number), "", "is not a number"},
		{"$5 CAD", named(Number), "", "is not a number"},
		{"5 DR", named(Number), "", "is not a number"},
		{"5 CR", named(Number), "", "is not a number"},
		{"EUR 5 CR", named(Number), "", "is not a number"},
		{"5k", named(Number), "", "is not a number"},
		{"5 TEUR", named(Number), "", "is not a number"},
		{"5 Mio", named(Number), "", "is not a number"},
		{"M$ 5", named(Number), "", "is not a number"},
		{"5 EUR", infer, `"5 EUR"`, ""},
		{"12E3", infer, `"12E3"`, ""},
		{"$5|€5", infer, `"$5"|"€5"`, ""},
		{"NA|", infer, `"NA"|""`, ""},
		{"0012.50", named(Number), "12.50", ""},
		{"1.5|1,5", named(Number), "", `line 3: "1,5" in the column "v" is not a number`},
		{"-", named(Number), "", "is not a number"},
		{"5", TypeOptions{Infer: true, Named: named(Text).Named}, `"5"`, ""},
		{"5", TypeOptions{Named: map[string]Type{"w": Number}}, "", `names the column "w"`},
		{"True|FALSE", infer, "true|false", ""},
		{"NO|NA|NO", infer, `"NO"|"NA"|"NO"`, "v:text"},
		{"NO|YES", infer, "false|true", ""},
		{"NO", named(Boolean), "false", ""},
		{"1|0", infer, "1|0", ""},
		{"1|no", named(Boolean), "true|false", ""},
		{"01/02/2026|1/30/2026|3 Apr 2026", infer, `"2026-01-02"|"2026-01-30"|"2026-04-03"`, ""},
		{"01/02/2026", infer, "", "--date-order 'dmy' reads it as 2026-02-01"},
		{"01.02.2026", infer, "", "--date-order 'mdy' as 2026-01-02"},
		{"01.02.2026", named(Date), `"2026-02-01"`, "'mdy' as 2026-01-02; assuming --date-order 'dmy'"},
		{"30/04/26|", infer, `"30/04/26"|""`, `the dates in "v" have two-digit years, and are stored as text; --century`},
		{"30/04/26", named(Date), "", "--century"},
		{"30/04/26", century(2000, ""), "", "'dmy' reads it as 2026-04-30, and --date-order 'ymd' as 2030-04-26"},
		{"30/04/26 9:30Z|1-Feb-49|1 feb 50|1/2/1926", century(1950, "dmy"), `"2026-04-30T09:30:00Z"|"2049-02-01"|"1950-02-01"|"1926-02-01"`, ""},
		{"26-Apr-30", century(2000, ""), "", "--date-order 'ymd' as 2026-04-30"},
		{"26-Apr-30", century(2000, "ymd"), `"2026-04-30"`, ""},
		{"4/30/26", century(2000, ""), `"2026-04-30"`, ""},
		{"26-04-30", century(2000, "ymd"), `"2026-04-30"`, ""},
		{"30.04.26", century(2000, ""), "", "--date-order 'dmy' reads it as 2026-04-30"},
		{"01/01/26|02/02/99", century(1950, ""), `"2026-01-01"|"1999-02-02"`, ""},
		{"01/01/26|01/02/99", century(1950, ""), "", `line 3: "01/02/99"`},
		{"29/02/00", century(1900, "dmy"), `"29/02/00"`, "v:text"},
		{"01.02.2026", TypeOptions{Infer: true, DateOrder: "mdy"}, `"2026-01-02"`, ""},
		{"20260401", named(Date), `"2026-04-01"`, ""},
		{"2026-02-30", named(Date), "", "is not a date"},
		{"2026-04-01 1:05 pm|2026-04-01 09:30:00.25+0200", infer, `"2026-04-01T13:05:00"|"2026-04-01T09:30:00.25+02:00"`, "--time-zone"},
		{"2026-04-01 9:30|2026-04-01 9:30 UTC", TypeOptions{Infer: true, Zone: paris}, `"2026-04-01T09:30:00+02:00"|"2026-04-01T09:30:00Z"`, ""},
		{"2025-10-26 2:30", TypeOptions{Infer: true, Zone: paris}, "", "clock change"},
		{"2025-03-30 2:30", TypeOptions{Infer: true, Zone: paris}, "", "clock change"},
	} {
		const start = `1={"id":"1","v":`
		readCase{text: "id;v\n1;" + strings.ReplaceAll(c.cells, "|", "\n1;"), o: ReadOptions{Types: c.o},
			want: start + strings.ReplaceAll(c.want, "|", "} "+start) + "}", wantMessage: c.message}.check(t, c.want == "")
	}
	readCase{text: compressed(t, Gzip, "id,v\n30/04/2026,1.25"), o: ReadOptions{Types: infer},
		want: `30/04/2026={"id":"2026-04-30","v":1.25}`}.check(t, false)
	readCase{text: zoe, o: ReadOptions{Types: infer}, wantMessage: "only to tables"}.check(t, true)
}

func TestThreeDecimalsNeedAMark(t *testing.T) {
	for _, types := range []TypeOptions{{Infer: true}, {Named: map[string]Type{"v": Number}}} {
		o := ReadOptions{Types: types}
		readCase{text: "id,v\n1,12.990\n2,990", o: o, wantMessage: "--decimal-mark ',' as 12990"}.check(t, true)
		readCase{text: "id,v\n1,12.990\n2,9.5", o: o, want: `1={"id":"1","v":12.990} 2={"id":"2","v":9.5}`}.check(t, false)
		o.Types.DecimalMark = "."
		readCase{text: "id,v\n1,12.990", o: o, want: `1={"id":"1","v":12.990}`}.check(t, false)
	}
}

func TestPossibleListNeedsAType(t *testing.T) {
	const lists, grouped = "id,v\n1,3\n2,\"2,2\"\n3,\"1,4\"", "id,v\n1,\"101,205\"\n2,\"100,200,300\""
	infer := TypeOptions{Infer: true}
	named := func(of Type) TypeOptions { return TypeOptions{Infer: true, Named: map[string]Type{"v": of}} }
	for name, c := range map[string]struct {
		text  string
		types TypeOptions
		value string // empty for an error about line 3
	}{
		"pairs":                 {lists, infer, ""},
		"compressed":            {compressed(t, Gzip, lists), infer, ""},
		"parentheses":           {"id,v\n1,3\n2,\"(1,0)\"", infer, ""},
		"tabs":                  {"id\tv\n1\t3\n2\t2,2", infer, ""},
		"thousands":             {grouped, infer, ""},
		"thousands and mark":    {grouped, TypeOptions{Infer: true, DecimalMark: "."}, ""},
		"thousands, semicolons": {"id;v\n1;3\n2;100,200,300", infer, ""},
		"semicolons and points": {"id;v;price\n1;3;2.50\n2;2,2;1.25", infer, ""},
		"named text":            {lists, named(Text), `"2,2"`},
		"named number":          {grouped, named(Number), `100200300`},
		"named mark":            {lists, TypeOptions{Infer: true, DecimalMark: ","}, `2.2`},
		"no inference":          {lists, TypeOptions{}, `"2,2"`},
		"longer list":           {lists + "\n4,\"1,2,3\"", infer, `"2,2"`},
		"semicolons":            {"id;v\n1;2,2", infer, `2.2`},
		"currency":              {lists + "\n4,\"1,50 €\"", infer, `2.2`},
		"leading zero":          {grouped + "\n3,\"1,000\"", infer, `100200300`},
		"grouped digits":        {"id,v\n1,\"1.234,50\"", infer, `1234.50`},
		"decimal point":         {"id,v\n1,\"1,234\"\n2,2.5", infer, `1234`},
	} {
		got, _, err := readCase{text: c.text, o: ReadOptions{Types: c.types}}.read(t)
		isAsked := regexp.MustCompile(`^line 3: .*--types v:number.*--types v:text`).MatchString(fmt.Sprint(err))
		isRead := err == nil && strings.Contains(got, `"v":`+c.value+"}")
		if (c.value == "" && !isAsked) || (c.value != "" && !isRead) {
			t.Errorf("%s: got %s and the error %v, want the value %s", name, got, err, c.value)
		}
	}
}

func TestFormatsLoseNothing(t *testing.T) {
	for _, c := range []struct{ format, stored, text, typed string }{
		{"#,##0.00", "98000", "98,000.00", "98000"},
		{"0.00", "0.30000000000000004", "0.30", "0.3"},
		{"0.00", "1", "1.00", "1"},
		{"#,##0,", "98000", "98000", "98000"},
		{`$0,"K"`, "98000", "$98K", "98000"},
		{`$0,"K"`, "98400", "98400 $", "98400"},
		{"[$€-2] #,##0.00", "100.125", "100.125 €", "100.125"},
		{`0 "kg"`, "1.5", "1.5 kg", "1.5"},
		{"0%", "0.125", "0.125", "0.125"},
		{"00000", "501", "00501", `"00501"`},
		{"# ?/?", "1.25", "1 1/4", "1.25"},
		{"# ?/?", "1.26", "1.26", "1.26"},
		{`"many"`, "7", "7", "7"},
		{"mmm-yy", "46113", "2026-04-01", `"2026-04-01"`},
		{"d-mmm", "46113", "2026-04-01", `"2026-04-01"`},
		{"d-mmm-yy", "46113", "1-Apr-26", `"2026-04-01"`},
		{"d-mmm-yy", "9588", "1926-04-01", `"1926-04-01"`},
		{"mm:ss.0", "46113.5991", "2026-04-01T14:22:42.24", `"2026-04-01T14:22:42.24"`},
		{"h:mm", "1.5", "36:00:00", `"36:00:00"`},
		{"[mm]", "1.5", "2160", `"2160"`},
		{"[h]", "0.0625", "01:30:00", `"01:30:00"`},
	} {
		book := testBook{format: c.format}.withCell(`<c s="1"><v>` + c.stored + `</v></c>`).zip(t)
		readCase{text: book, want: fmt.Sprintf(`1={"id":"1","v":%q}`, c.text)}.check(t, false)
		readCase{text: book, o: ReadOptions{Types: TypeOptions{Infer: true}}, want: `1={"id":"1","v":` + c.typed + "}"}.check(t, false)
	}
	// A repeated import must find the keys that it wrote from the displayed text.
	month := testBook{format: "mmm-yy"}.withCell(`<c s="1"><v>46113</v></c>`).zip(t)
	readCase{text: month, key: "{v}", want: `Apr-26={"id":"1","v":"2026-04-01"}`, wantMessage: "keys use cells as they are displayed"}.check(t, false)
}

func TestInferenceUsesContext(t *testing.T) {
	infer := ReadOptions{Types: TypeOptions{Infer: true}}
	readCase{text: "id,q,eur\n1,1.200,\"12,50\"", o: infer, wantMessage: "--decimal-mark ',' as 1200"}.check(t, true)
	zip := testBook{rows: textRow("1", "10115")}.zip(t)
	readCase{text: zip, o: infer, want: `1={"id":"1","v":"10115"}`, wantMessage: "v:text"}.check(t, false)
	readCase{text: zip, o: ReadOptions{Types: TypeOptions{Named: map[string]Type{"v": Number}}}, want: `1={"id":"1","v":10115}`}.check(t, false)
	mixed := testBook{format: `[>5]0 "JPY";$0`}.withCell(`<c s="1"><v>9</v></c></row><row><c><v>2</v></c><c s="1"><v>3</v></c>`)
	readCase{text: mixed.zip(t), o: infer, want: `1={"id":"1","v":"9 JPY"} 2={"id":"2","v":"$3"}`}.check(t, false)
}

func TestRowLabelsWithoutHeaderCell(t *testing.T) {
	const text = "id,v\na,1,x\n"
	readCase{text: text, wantMessage: "--header-line 1 --columns"}.check(t, true)
	readCase{text: text, o: ReadOptions{HeaderLine: 1, Columns: []string{"row", "id", "v"}}, want: `1={"row":"a","id":"1","v":"x"}`}.check(t, false)
}
