package datafile

import (
	"archive/zip"
	"bytes"
	"cmp"
	"fmt"
	"html"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/admin/bulk/xlsx"
)

// zipped returns an uncompressed archive of files, given as names and contents.
func zipped(t *testing.T, files ...string) string {
	t.Helper()
	var out strings.Builder
	w := zip.NewWriter(&out)
	for file := range slices.Chunk(files, 2) {
		f, err := w.CreateHeader(&zip.FileHeader{Name: file[0]})
		if err != nil {
			t.Fatal(err)
		}
		_, _ = io.WriteString(f, file[1]) // Close returns the error
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

// testBook is a workbook with the sheets First and Second. First has the columns id and v.
type testBook struct {
	rows, after string // XML of the rows below the header, and of what follows them
	second      string // XML of the rows of Second
	strings     string
	properties  string
	format      string // the code of style 1; style 2 is the regional date
}

func textRow(cells ...string) string {
	return `<row><c t="inlineStr"><is><t>` + strings.Join(cells, `</t></is></c><c t="inlineStr"><is><t>`) + `</t></is></c></row>`
}

// withCell returns the book with one record, whose column v is given as XML.
func (b testBook) withCell(cell string) testBook {
	b.rows = `<row><c><v>1</v></c>` + cell + `</row>`
	return b
}

func (b testBook) zip(t *testing.T) string {
	link := func(id, kind, target string) string {
		return fmt.Sprintf(`<Relationship Id=%q Type="relationships/%s" Target=%q/>`, id, kind, target)
	}
	return zipped(t, "_rels/.rels", "<Relationships>"+link("1", "officeDocument", "xl/workbook.xml")+"</Relationships>",
		"xl/_rels/workbook.xml.rels", "<Relationships>"+link("a", "worksheet", "/xl/b.xml")+link("b", "worksheet", "A.xml")+
			link("c", "styles", "styles.xml")+link("d", "sharedStrings", "strings.xml")+"</Relationships>",
		"xl/workbook.xml", `<workbook>`+b.properties+
			`<sheets><sheet name="First" r:id="a"/><sheet name="Second" state="hidden" r:id="b"/></sheets></workbook>`,
		"xl/styles.xml", `<styleSheet><numFmts><numFmt numFmtId="164" formatCode="`+html.EscapeString(b.format)+`"/></numFmts>`+
			`<cellXfs><xf/><xf numFmtId="164"/><xf numFmtId="14"/></cellXfs></styleSheet>`,
		"xl/strings.xml", "<sst>"+b.strings+"</sst>",
		"xl/b.xml", `<worksheet><dimension ref="A1"/><sheetData>`+textRow("id", "v")+b.rows+"</sheetData>"+b.after+"</worksheet>",
		"xl/a.xml", "<worksheet><sheetData>"+b.second+"</sheetData></worksheet>")
}

func TestWorkbookCells(t *testing.T) {
	number := func(format, value string) testBook {
		return testBook{format: format}.withCell(`<c s="1"><v>` + value + `</v></c>`)
	}
	cell := testBook{}.withCell
	stored, displayed := WorkbookOptions{Numbers: xlsx.Stored}, WorkbookOptions{Numbers: xlsx.Displayed}
	shared := testBook{strings: `<si><t>a_x000D_b_x005F_x000D__xD83D__xDE00_</t></si>` +
		`<si><r><t>東</t></r><r><rPr><b/></rPr><t>京</t></r><rPh><t>トウキョウ</t></rPh></si>`}
	for _, c := range []struct {
		book          testBook
		o             WorkbookOptions
		want, message string // a message without a value is an error
	}{
		{book: shared.withCell(`<c t="s"><v>0</v></c>`), want: `a\rb_x000D_😀`},
		{book: shared.withCell(`<c t="s"><v>1</v></c>`), want: "東京"},
		{book: shared.withCell(`<c t="s"><v>2</v></c>`), message: `cell B2 refers to the string "2", which is missing`},
		{book: cell(`<c t="b"><v>0</v></c>`), want: "FALSE"},
		{book: cell(`<c t="e"><f>1/0</f><v>#DIV/0!</v></c>`), want: "#DIV/0!", message: "cell B2"},
		{book: cell(`<c><f>A1</f></c>`), message: "cell B2 has a formula whose result was not saved"},
		{book: cell(`<c><f>A1</f><v>0</v></c>`), want: "0"},
		{book: testBook{properties: `<calcPr fullCalcOnLoad="1"/>`}.withCell(`<c><f>A1</f><v>0</v></c>`), message: "not saved"},
		{book: cell(`<c><v>NaN</v></c>`), message: "invalid value"},
		{book: cell(`<c s="9"><v>1</v></c>`), message: "style"},
		{book: number("00000", "501"), want: "00501"},
		{book: number("0.00", "1.005"), want: "1.005", message: `1.005 for "1.01" in the column "v"; --numbers displayed`},
		{book: number("0.00", "1.005"), o: stored, want: "1.005"},
		{book: number("0.0E+00", "99.99"), o: displayed, want: "1.0E+02"},
		{book: number("", "12345678901234567890"), want: "12345678901234567890", message: `holds 12345678901234567890 but displays "1.23456789012346E+019"`},
		{book: number("0", "12345678901234567890"), want: "12345678901234567890", message: "--numbers displayed"},
		{book: number("", "12345678901234567890"), o: stored, want: "12345678901234567890"},
		{book: number("", "12345678901234567890"), o: displayed, want: "1.23456789012346E+019"},
		{book: number("0;[Red]0", "-5"), want: "-5", message: `holds -5 but displays "5"`},
		{book: number(";;;", "5"), want: "5", message: `holds 5 but displays ""`},
		{book: cell(`<c s="2"><v>46113</v></c>`), want: "2026-04-01", message: "--date-format"},
		{book: cell(`<c s="2"><v>46113</v></c>`), o: WorkbookOptions{DateFormat: "dd.mm.yyyy"}, want: "01.04.2026"},
		{book: cell(`<c s="2"><v>46113.5</v></c>`), want: "2026-04-01T12:00:00", message: "in full"},
		{book: number("yyyy-mm-dd", "46113"), o: stored, want: "2026-04-01"},
		{book: number("yyyy-mm-dd", "1"), want: "1900-01-01"},
		{book: number("yyyy-mm-dd", "-244"), want: "1899-04-30", message: "before 1900"},
		{book: number("yyyy-mm-dd", "60"), message: "not a valid date"},
		{book: number("yyyy-mm-dd", "1e300"), message: "not a valid date"},
		{book: testBook{format: "d mmm yy h:mm"}.withCell(`<c s="1" t="d"><v>2026-04-01T09:30:00Z</v></c>`), want: "1 Apr 26 9:30"},
		{book: testBook{format: "h:mm"}.withCell(`<c s="1" t="d"><v>09:30:00</v></c>`), want: "9:30"},
	} {
		readCase{text: c.book.zip(t), o: ReadOptions{Workbook: c.o}, want: `1={"id":"1","v":"` + c.want + `"}`, wantMessage: c.message}.
			check(t, c.want == "")
	}
}

const accounting = `_("$"* #,##0.00_);_("$"* \(#,##0.00\);_("$"* "-"??_);_(@_)`

func styledText(text string) string { return `<c s="1" t="str"><v>` + text + `</v></c>` }

func TestWorkbookPadding(t *testing.T) {
	number := func(value string) string { return `<c s="1"><v>` + value + `</v></c>` }
	for _, c := range []struct{ format, cell, key, value string }{
		{accounting, styledText("Lamp"), " Lamp ", "Lamp"},
		{accounting, styledText(" a  b "), "  a  b  ", " a  b "},
		{accounting, number("1234.5"), " $1,234.50 ", "$1,234.50"},
		{accounting, number("-5"), " $(5.00)", "$(5.00)"},
		{accounting, number("0"), " $-   ", "$-"},
		{accounting, number("1.125"), " $1.13 ", "1.125 $"},
		{`_-* "-"??\ "€"_-`, number("0"), " -   € ", "- €"},
		{`0.00\ _€`, number("5"), "5.00  ", "5.00"},
		{`_(0.0_)%`, number("0.05"), " 5.0 %", "5.0%"},
		{`??0.0?`, number("-5"), "-  5.0 ", "-5.0"},
		{`# ??/??`, number("1.25"), "1  1/4 ", "1 1/4"},
		{`yyyy-mm-dd_ hh:mm_)`, number("46113.5"), "2026-04-01 12:00 ", "2026-04-01 12:00"},
		{`"  No. "@_)`, styledText("x"), "  No. x ", "No. x"},
	} {
		book := testBook{format: c.format}.withCell(c.cell)
		want := fmt.Sprintf(`k/%s={"id":"1","v":%q}`, c.key, c.value)
		readCase{text: book.zip(t), key: "k/{v}", want: want, wantMessage: "become part of their keys"}.check(t, false)
	}
}

// A subject with another spelling would be another subject, which an erasure would miss.
func TestPaddedKeysAndSubjectsKeepTheirSpelling(t *testing.T) {
	header := "<row>" + styledText("key") + styledText("value") + styledText("subject") + "</row>"
	book := testBook{format: accounting, second: header + "<row>" + styledText("k") + styledText("v") + styledText("ada") + "</row>"}
	key, _ := FieldTemplate("key")
	subject, _ := FieldTemplate("subject")
	for want, o := range map[string]ReadOptions{"v": {}, `{"key":"k","value":"v","subject":"ada"}`: {Key: key, Subject: subject}} {
		o.Workbook.Sheet = "Second"
		var got []string
		err := ReadRecords(strings.NewReader(book.zip(t)), "a.xlsx", o, func(r Record) error {
			got = append(got, r.Key, r.Subject, string(r.Value))
			return nil
		})
		if err != nil || !slices.Equal(got, []string{" k ", " ada ", want}) {
			t.Errorf("got %q and %v, want the value %s", got, err, want)
		}
	}
}

func TestZeroResults(t *testing.T) {
	const zero, seven = `<c><f>X1</f><v>0</v></c>`, `<c><f>X2</f><v>7</v></c>`
	book := testBook{properties: `<calcPr fullCalcOnLoad="1"/>`, rows: "<row>" + seven + zero + "</row>"}
	readCase{text: book.zip(t), wantMessage: "--zero-results"}.check(t, true)
	readCase{text: book.zip(t), o: ReadOptions{Workbook: WorkbookOptions{ZeroResults: true}}, want: `7={"id":"7","v":"0"}`}.check(t, false)
	book.rows += "<row>" + seven + seven + "</row>"
	readCase{text: book.zip(t), want: `7={"id":"7","v":"0"} 7={"id":"7","v":"7"}`, wantMessage: "cell B2"}.check(t, false)
	for formula, isPlaceholder := range map[string]bool{"($A2-7)*2": false, "($A2-6)*2": true, "SUM(A2)": true} {
		book.rows = "<row>" + seven + "<c><f>" + formula + "</f><v>0</v></c></row><row>" + seven + "<c><f>($A3-5)*2</f><v>4</v></c></row>"
		readCase{text: book.zip(t), want: `7={"id":"7","v":"0"} 7={"id":"7","v":"4"}`, wantMessage: "cell B2"}.check(t, isPlaceholder)
	}
}

func TestWorkbookLayout(t *testing.T) {
	const one = `1={"id":"1","v":"a"}`
	first, formula := textRow("1", "a"), `<row><c><f>SUM(A2)</f></c></row>`
	both := testBook{rows: first, second: textRow("id") + textRow("2")}
	sheet := func(name string) ReadOptions { return ReadOptions{Workbook: WorkbookOptions{Sheet: name}} }
	longStrings := testBook{strings: "<si><t>" + strings.Repeat("x", 1<<20) + "</t></si>"}
	repeated := longStrings
	repeated.rows = strings.Repeat(`<row><c><v>1</v></c><c t="s"><v>0</v></c></row>`, 3)
	for _, c := range []struct {
		book          testBook
		o             ReadOptions
		want, message string // a message without records is an error
	}{
		{book: both, message: `2 sheets have data; select one by name or number with --sheet: 1 "First", 2 "Second" (hidden)`},
		{book: both, o: sheet("first"), want: one},
		{book: both, o: sheet("2"), want: `2={"id":"2"}`},
		{book: both, o: sheet("3"), message: `no sheet "3"`},
		{book: testBook{rows: first, second: `<row><c s="1"/></row>`}, want: one},
		{book: testBook{rows: `<row r="9" hidden="1"><c r="A9"><v>1</v></c><c r="Z9" s="1"/></row>`}, want: `1={"id":"1","v":""}`, message: "row 9"},
		{book: testBook{rows: first, after: `<mergeCells><mergeCell ref="B2:B3"/></mergeCells>`}, want: one, message: "B2:B3"},
		{book: testBook{rows: first + formula}, o: ReadOptions{LastLine: 2}, want: one},
		{book: testBook{rows: formula + first}, o: ReadOptions{SkipLines: Lines{{2, 2}}}, want: one},
		{book: testBook{rows: textRow("1", "5") + textRow("2", "1") + textRow("Total", "6")}, message: "line 4"},
		{book: testBook{rows: first + `<row r="1048576"><c r="XFD1048576"><v>1</v></c></row>`}, message: "line 1048576"},
		{book: testBook{rows: first + `<row r="2"/>`}, message: "out of order"},
		{book: testBook{}.withCell(`<c r="A2"><v>2</v></c>`), message: "out of place"},
		{book: testBook{}.withCell(`<c r="XFE2"><v>2</v></c>`), message: "out of place"},
		{book: testBook{rows: first + "<row><c></row>"}, o: ReadOptions{LastLine: 2}, message: "XML syntax error"},
		{book: testBook{rows: first}, o: ReadOptions{MaxExpandedBytes: 500}, message: "--max-expanded-size"},
		{book: repeated, o: ReadOptions{MaxExpandedBytes: 2 << 20}, message: "--max-expanded-size"},
		{book: longStrings.withCell(strings.Repeat(`<c t="s"><v>0</v></c>`, 17)), message: "row larger than 16 MiB"},
		{book: testBook{rows: textRow("1", strings.Repeat("x", 5<<20))}, message: "larger than 4 MiB"},
		{book: testBook{rows: strings.Repeat("<a>", 100)}, message: "nested too deeply"},
	} {
		readCase{text: c.book.zip(t), o: c.o, want: c.want, wantMessage: c.message}.check(t, c.want == "")
	}
	file := testBook{rows: textRow("1", "amount")}.zip(t)
	readCase{text: strings.Replace(file, "amount", "Amount", 1), wantMessage: "checksum"}.check(t, true)
	readCase{text: file[:len(file)-30], wantMessage: "truncated"}.check(t, true)
}

func writeWorkbook(o WriteOptions, records ...Record) (*bytes.Buffer, error) {
	var out bytes.Buffer
	o.Format = XLSX
	w := NewWriter(&out, o)
	defer w.Discard()
	for _, step := range []func(Record) error{w.Survey, w.Write} {
		for _, rec := range records {
			if err := step(rec); err != nil {
				return &out, err
			}
		}
	}
	return &out, w.Close()
}

func TestWorkbookRoundTrip(t *testing.T) {
	var records []Record
	for i, value := range []string{"=1+1", "007", "1e5", "2026-04-01", "TRUE", " a\tb\r\nc\r", "<&>", "", "\xff\x00", "😀",
		"_x000D_", "_x005F_x0041_x0042_ <&>\r\n", strings.Repeat("é", 32767)} {
		records = append(records, Record{Key: fmt.Sprint("k", i), Value: []byte(value), ContentType: "text/plain", Subject: []string{"", "ada"}[i%2]})
	}
	for _, want := range [][]Record{records, nil} {
		file, err := writeWorkbook(WriteOptions{Shape: ShapeEntries}, want...)
		n := 0
		err = cmp.Or(err, ReadRecords(file, "a.xlsx", ReadOptions{}, func(r Record) error {
			if w := want[n]; r.Key != w.Key || !bytes.Equal(r.Value, w.Value) || r.ContentType != w.ContentType || r.Subject != w.Subject {
				t.Errorf("got %s=%.40q for %q, want %s=%.40q for %q", r.Key, r.Value, r.Subject, w.Key, w.Value, w.Subject)
			}
			n++
			return nil
		}))
		if err != nil || n != len(want) {
			t.Errorf("read %d of %d records: %v", n, len(want), err)
		}
	}
}

func TestWorkbookRejectsWhatItCannotHold(t *testing.T) {
	for value, want := range map[string]string{
		`{"a":"` + strings.Repeat("😀", 16384) + `"}`: `the row of "k" does not fit in a workbook: column 1 has 32768 characters`,
		`{"a":"","b":"\u0001"}`:                      "column 2 has the control character U+0001",
		`{"\u0001":"a"}`:                             "the header does not fit",
	} {
		out, err := writeWorkbook(WriteOptions{}, Record{Key: "k", Value: []byte(value)})
		if out.Len() > 0 || err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("wrote %d bytes and got %v, want %q", out.Len(), err, want)
		}
	}
	w := NewWriter(io.Discard, WriteOptions{Format: XLSX, Shape: ShapeEntries})
	for n := 1; n <= xlsx.MaxRows; n++ {
		if err := w.Survey(Record{Key: "k"}); (err != nil) != (n == xlsx.MaxRows) {
			t.Fatalf("record %d: %v", n, err)
		}
	}
}
