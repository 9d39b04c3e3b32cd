package datafile

import (
	"encoding/json"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/japanese"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

const (
	clean       = "id,name\n1,Zoë\n2,Bob\n"
	zoe, bob    = `{"id":"1","name":"Zoë"}`, `{"id":"2","name":"Bob"}`
	cleanResult = "1=" + zoe + " 2=" + bob
)

// readCase is a file and the options for reading it.
type readCase struct {
	text        string
	key         string // empty means {id}; "-" means no template
	o           ReadOptions
	want        string // expected records, if not cleanResult
	wantMessage string // substring of the note or error
}

func (f readCase) read(t *testing.T) (records, notes string, err error) {
	if f.key == "" {
		f.key = "{id}"
	}
	if f.key != "-" {
		if f.o.Key, err = ParseTemplate(f.key); err != nil {
			return "", "", err
		}
	}
	f.o.Note = func(text string) { notes += text + "\n" }
	err = ReadRecords(strings.NewReader(f.text), "some/march.txt", f.o, func(r Record) error {
		if f.o.Key != nil && (!json.Valid(r.Value) || !utf8.Valid(r.Value)) {
			t.Errorf("row %q is not valid JSON", r.Value)
		}
		if r.Delete {
			r.Value = []byte("(deleted)")
		}
		records += " " + r.Key + "=" + string(r.Value)
		return nil
	})
	return strings.TrimPrefix(records, " "), notes, err
}

func encoded(t *testing.T, e encoding.Encoding, text string) string {
	out, err := e.NewEncoder().String(text)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func with(old, new string) string { return strings.ReplaceAll(clean, old, new) }

func TestReadValidFiles(t *testing.T) {
	for name, f := range map[string]readCase{
		"clean":            {text: clean},
		"mark":             {text: byteOrderMark + clean, o: ReadOptions{Encoding: "1252"}},
		"UTF-16":           {text: encoded(t, unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), with(",", "\t"))},
		"UTF-16BE":         {text: encoded(t, unicode.UTF16(unicode.BigEndian, unicode.UseBOM), zoe+bob)},
		"UTF-16 unmarked":  {text: encoded(t, unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM), clean), o: ReadOptions{Encoding: "utf-16le"}},
		"U+FFFD in UTF-8":  {text: byteOrderMark + "id\n\ufffd\n", o: ReadOptions{Encoding: "1252"}, want: "\ufffd={\"id\":\"\ufffd\"}"},
		"as named":         {text: "id\né\n", o: ReadOptions{Encoding: "latin1"}, want: `Ã©={"id":"Ã©"}`},
		"Windows":          {text: encoded(t, charmap.Windows1252, clean), o: ReadOptions{Encoding: "1252"}},
		"DOS":              {text: encoded(t, charmap.CodePage850, clean), o: ReadOptions{Encoding: "CP850"}},
		"Japanese":         {text: encoded(t, japanese.ShiftJIS, "id\n表\n"), o: ReadOptions{Encoding: "cp932"}, want: `表={"id":"表"}`},
		"CRLF":             {text: with("\n", "\r\n")},
		"CR":               {text: with("\n", "\r")},
		"no last line end": {text: strings.TrimSpace(clean)},
		"empty rows":       {text: "\n" + with("\n", "\n\r\n  \n,,\n")},
		"semicolons":       {text: with(",", ";")},
		"bars":             {text: with(",", "|")},
		"Excel's hint":     {text: "sep=:\r\n" + with(",", ":")},
		"quotes":           {text: "\"id\";\"name\"\n\"1\";\"Zoë\"\n\"2\";\"Bob\""},
		"empty column":     {text: with("\n", ",\n")},
		"spaced":           {text: "id, name\n1, \"Zoë\"\n2, Bob", wantMessage: "part of the separator"},
		"spaced names":     {text: with("id,name", "id ,name "), wantMessage: "spaces around column names"},
		"title":            {text: "\"Q1\" report, final\r\n;\r\n" + with(",", ";"), wantMessage: "line 3 is the header"},
		"two headers":      {text: "Who,\n" + clean, wantMessage: `skipped the lines above it: "Who,"`},
		"header line":      {text: "\"open\n" + clean, key: "{#}", o: ReadOptions{HeaderLine: 2}, wantMessage: "stored as text"},
		"numbered":         {text: with(",", ";"), key: "{#}", wantMessage: "line 1 is taken as the header"},
		"no header":        {text: with("id,name\n", ""), o: ReadOptions{Columns: []string{"id", "name"}}},
		"renamed":          {text: with("name", "id"), o: ReadOptions{Columns: []string{"id", "name"}, HeaderLine: 1}},
		"footer":           {text: clean + "Total,2\n\"", o: ReadOptions{LastLine: 3}},
		"letter case":      {text: clean, key: "{ID}"},
		"padded":           {text: "id,a\n1", o: ReadOptions{Pad: true}, want: `1={"id":"1","a":""}`},
		"plain quotes":     {text: "id\ta\n1\t\"x\" y", o: ReadOptions{NoQuotes: true}, want: `1={"id":"1","a":"\"x\" y"}`},
		"as typed": {text: "id;a;b;c;d\n007; 1.234,50 ;\"x\r\n\"\"y\";5\" <\x00;1E3",
			want: `007={"id":"007","a":" 1.234,50 ","b":"x\r\n\"y","c":"5\" <\u0000","d":"1E3"}`, wantMessage: `the numbers in "a" are`},
		"row labels":     {text: ",a\nx,y", key: "{column_1}", want: `x={"column_1":"x","a":"y"}`, wantMessage: "named by position"},
		"repeated names": {text: "id,a,a,a_2\n1,x,y,z", want: `1={"id":"1","a":"x","a_3":"y","a_2":"z"}`, wantMessage: `column 3 is imported as "a_3"`},
		"longer rows":    {text: "id,name\n1,Zoë,\n2,Bob,\n", wantMessage: "the rows have 3 cells"},
		"longer header":  {text: with("name", "name,"), wantMessage: "the header has 3"},
		"rewritten id":   {text: "id\n1.0", want: `1.0={"id":"1.0"}`, wantMessage: "not as whole numbers"},
		"spaced key":     {text: "id\n1 ", want: `1 ={"id":"1 "}`, wantMessage: "part of their keys"},
		"NDJSON":         {text: zoe + "\r\n \r" + bob},
		"array":          {text: "[ " + strings.ReplaceAll(zoe, ":", ": ") + ",\n" + bob + "]"},
		"indented":       {text: strings.ReplaceAll(zoe+bob, ",", ",\n  ")},
		"template": {text: `{"u": {"id":12345678901234567890},"a":"\"}"}`, key: "{{{#file}}}/{u.id}",
			want: `{march}/12345678901234567890={"u": {"id":12345678901234567890},"a":"\"}"}`},
		"entries": {text: `{"seq":1,"key_b64":"/w==","value":""} {"op":"segment"} {"op":"delete","key":"b"} {"key":7,"value":[1.0]}`,
			key: "-", want: "\xff= b=(deleted) 7=[1.0]", wantMessage: "segment entries"},
		"filter record": {text: `{"seq":1,"op":"delete","key":"scribe-filter/0","principal":":filter"} {"key":"a","value":"1"}`,
			key: "-", want: "a=1", wantMessage: "segment entries"},
		"table of entries": {text: "Key;Value\na;1", key: "-", want: "a=1"},
	} {
		if f.want == "" {
			f.want = cleanResult
		}
		got, notes, err := f.read(t)
		if err != nil || got != f.want || !strings.Contains(notes, f.wantMessage) || f.wantMessage == "" && notes != "" {
			t.Errorf("%s: %s, notes %q, error %v", name, got, notes, err)
		}
	}
	for _, empty := range []string{"", byteOrderMark, "id,name\n", "[]"} {
		if got, notes, err := (readCase{text: empty}).read(t); got != "" || notes != "the file has no records\n" || err != nil {
			t.Errorf("%q: %s, notes %q, error %v", empty, got, notes, err)
		}
	}
}

func TestAmountIsNoColumnName(t *testing.T) {
	read := func(cell string) error {
		_, _, err := readCase{text: `Books,"` + cell + `"` + "\nCoffee,3\nBread,2\n", key: "{#}"}.read(t)
		return err
	}

	for _, amount := range []string{"-49.25", "-$49.25", "$-49.25", "£49", "-49,25 €", "(49.25)", "($1,049.25)", "49.25-", "−49.25",
		"EUR 49.25", "USD49.25", "49,25 kr", "R$ 1.049,25", "500円"} {
		if err := read(amount); err == nil || !strings.Contains(err.Error(), "looks like data") {
			t.Errorf("%s: %v", amount, err)
		}
	}
	for _, name := range []string{"Amount ($)", "$", "EUR", "Q1", "R2", "top10", "2fa", "Price in 2026", "2026-01"} {
		if err := read(name); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestReadRejectsInvalidFiles(t *testing.T) {
	for _, f := range []readCase{
		{text: encoded(t, charmap.Windows1252, clean), wantMessage: `line 2: "Zo\xeb" is not UTF-8`},
		{text: "N\xba\n1", key: "{Nº}", wantMessage: "--encoding"},
		{text: "id\n\xe9\n", o: ReadOptions{Encoding: "utf-8"}, wantMessage: "--encoding"},
		{text: byteOrderMark + "id\n\xe9\n", o: ReadOptions{Encoding: "1252"}, wantMessage: "is not UTF-8, but the file's byte-order mark"},
		{text: "\xff\xfei\x00d\x00\n\x00\x00\xd8\n\x00", wantMessage: "not valid UTF-16; check the file's byte-order mark or --encoding"},
		{text: encoded(t, utf32.UTF32(utf32.LittleEndian, utf32.UseBOM), clean), wantMessage: "iconv"},
		{text: encoded(t, utf32.UTF32(utf32.BigEndian, utf32.UseBOM), clean), wantMessage: "iconv"},
		{text: "\x00i\x00d", wantMessage: "utf-16be"},
		{text: clean, o: ReadOptions{Encoding: "ansi"}, wantMessage: "is unknown"},
		{text: "id\n\x81\n", o: ReadOptions{Encoding: "shift_jis"}, wantMessage: "corrupt or not valid shift_jis"},
		{text: "i\x00d\x00", wantMessage: "utf-16le"},
		{text: "PK\x03\x04", wantMessage: "workbook"},
		{text: "\x1f\x8b", wantMessage: "truncated"},
		{text: "1,2,3", o: ReadOptions{Columns: []string{"id", "a", "a"}}, wantMessage: `columns 2 and 3 are both named "a"`},
		{text: "Id,ID\n1,2", wantMessage: "2 fields have that name"},
		{text: "1,Zoë\n", wantMessage: "--columns"},
		{text: "1,Zoë\n", key: "{#}", wantMessage: "looks like data"},
		{text: "Report\n" + with(",", ";"), key: "{#}", wantMessage: "--header-line"},
		{text: "a,b;c\n1,2;3", key: "{#}", wantMessage: "could be the separator"},
		{text: ",,\n", key: "{#}", o: ReadOptions{Separator: ','}, wantMessage: "no header"},
		{text: clean, o: ReadOptions{HeaderLine: 9}, wantMessage: "at or after line 9"},
		{text: "id,a\r\n1,\"x\r\ny\"\r\n2\r\n", wantMessage: "line 4: the table has 2 columns, but this row has 1"},
		{text: clean + "3,a,b", o: ReadOptions{Pad: true}, wantMessage: "but this row has 3"},
		{text: "id,a,b\n1,x,\n2,Doe, Jo,", wantMessage: "line 3: the table has 3 columns"},
		{text: "id,a,b\n1,Doe, Jo,\n2,x,", wantMessage: "line 2: the table has 3 columns"},
		{text: "id,a\n1,x,\n2,y,z", wantMessage: "line 3: the table has 2 columns"},
		{text: "Mar 12 07:00:00 up\nMar 12 07:00:01 down", key: "{#}", wantMessage: "--lines"},
		{text: "Report,\n1,x", key: "{#}", wantMessage: `line 1 looks like a title, not a header: "Report," has no name for column 2`},
		{text: "Report,\nMarch,\n" + clean, key: "{#}", wantMessage: "--header-line 3 takes that line as the header"},
		{text: "Report,,\nAccount,7,\nid,a,b", key: "{#}", wantMessage: "give the line of the header with --header-line"},
		{text: "Amount,\n5.00,EUR\n6.00,USD", key: "{#}",
			wantMessage: "give the line of the header with --header-line; if line 1 is the header, name that column, or use --header-line 1"},
		{text: "Smith, John\nDate;Memo;Amount\n01.02.2026;a;5,00", key: "{#}",
			wantMessage: "if line 1 is a title, --header-line 2 takes that line as the header"},
		{text: "Report,\nid,n\n1,2", key: "{#}", o: ReadOptions{Types: TypeOptions{Named: map[string]Type{"n": Number}}},
			wantMessage: "if line 1 is a title, give the line of the header with --header-line"},
		{text: clean + "3,\"a\n4,b", wantMessage: "line 4: the quote that opens cell 2"},
		{text: clean + "3,\"a\"b", wantMessage: "after its closing quote"},
		{text: clean + strings.Repeat(",", maxColumns), wantMessage: "more than 16384 cells"},
		{text: "id,n\na,2\nb,1\nTotal,3\n", wantMessage: "--last-line 3 skips it"},
		{text: clean + byteOrderMark + clean, wantMessage: "line 4 repeats the header"},
		{text: "id,a\n,kg\n1,2", wantMessage: `line 2: the key needs the field "id", which is empty`},
		{text: "```csv\n" + clean + "```", wantMessage: "code fence"},
		{text: clean, key: "-", wantMessage: "--key"},
		{text: "Report,\n" + clean, key: "-", wantMessage: "--key"},
		{text: clean, key: "id", wantMessage: "in braces"},
		{text: clean, key: "{id", wantMessage: "do not enclose"},
		{text: "[" + zoe + ",\n]", wantMessage: "line 2: JSON allows no comma"},
		{text: "[" + zoe + bob + "]", wantMessage: "comma is missing"},
		{text: "[" + zoe, wantMessage: "ends within its array"},
		{text: zoe + "\n// more", wantMessage: `line 2: found "// more", expected`},
		{text: zoe + "\n" + `{"id":NaN}`, wantMessage: "is not JSON"},
		{text: `{"id":"1`, wantMessage: "unexpected end"},
		{text: zoe, o: ReadOptions{LastLine: 1}, wantMessage: "only to tables"},
		{text: `{"id":null}`, wantMessage: "is empty"},
		{text: `{"id":[1]}`, wantMessage: "text or a number"},
		{text: `{"a":1}`, wantMessage: "does not have"},
		{text: `{"seq":0,"key":"a","size":3}`, key: "-", wantMessage: `no "value"`},
		{text: `{"key":"a","value_b64":"?"}`, key: "-", wantMessage: "not base64"},
		{text: `{"key":"a","value":"b","if_match":1}`, key: "-", wantMessage: "if_match"},
		{text: "key,value,time\na,b,noon", key: "-", wantMessage: `the field "time"`},
	} {
		if _, _, err := f.read(t); err == nil || !strings.Contains(err.Error(), f.wantMessage) {
			t.Errorf("%.80q: %v, want %q", f.text, err, f.wantMessage)
		}
	}
}

func TestReadErrorIsNotEOF(t *testing.T) {
	for _, text := range []string{"", "key,value\n" + strings.Repeat("a", headBytes), `{"key":"` + strings.Repeat("a", headBytes)} {
		in := io.MultiReader(strings.NewReader(text), iotest.ErrReader(io.ErrClosedPipe))
		if err := ReadRecords(in, "", ReadOptions{}, func(Record) error { return nil }); !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("%.20q: %v", text, err)
		}
	}
}

func FuzzRead(f *testing.F) {
	f.Add("title\n"+clean, "{id}", uint8(0))
	f.Add("sep=;\na; \"b\"\n1;2", "{#}", uint8(2))
	f.Add(`[{"key":"a","value_b64":"AA=="}]`, "-", uint8(0))
	f.Fuzz(func(t *testing.T, text, key string, line uint8) {
		readCase{text: text, key: key, o: ReadOptions{HeaderLine: int(line % 4), Pad: line > 127, LooseQuotes: line&4 != 0}}.read(t)
	})
}

func TestLargeRecordGrowsOnce(t *testing.T) {
	if text := appendToRecord(make([]byte, 8<<20), 'x'); cap(text) <= MaxRecordBytes || string(text[8<<20:]) != "x" {
		t.Errorf("the text has %d bytes and a capacity of %d", len(text), cap(text))
	}
}
