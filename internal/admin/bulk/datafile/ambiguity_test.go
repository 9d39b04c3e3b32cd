package datafile

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

// readKeys returns the keys of a file's records, joined by spaces.
func readKeys(text, key string, o ReadOptions) (string, error) {
	var keys []string
	o.Key, _ = ParseTemplate(key)
	err := ReadRecords(strings.NewReader(text), "", o, func(r Record) error {
		keys = append(keys, r.Key)
		return nil
	})
	return strings.Join(keys, " "), err
}

func lines(first, last int) Lines { return Lines{{first, last}} }

// A reading is one way to decide an ambiguous file.
type reading struct {
	flag     string // which the error must name
	o        ReadOptions
	wantKeys string
}

func TestAmbiguousFilesNeedAFlag(t *testing.T) {
	quotes := func(rows, cell string) []reading {
		return []reading{{"--no-quotes", ReadOptions{NoQuotes: true}, rows}, {"--multiline", ReadOptions{Multiline: true}, cell}}
	}
	totals := func(without, with string) []reading {
		return []reading{{"--totals skip", ReadOptions{Totals: Drop}, without}, {"--totals keep", ReadOptions{Totals: Keep}, with}}
	}
	repeats := func(without, with string) []reading {
		return []reading{{"--repeated-headers skip", ReadOptions{RepeatedHeaders: Drop}, without},
			{"--repeated-headers keep", ReadOptions{RepeatedHeaders: Keep}, with}}
	}
	headerAt := func(line int, keys string) []reading {
		return []reading{{fmt.Sprint("--header-line ", line), ReadOptions{HeaderLine: line}, keys}}
	}
	title := func(line int, below, all string) []reading {
		return slices.Concat(headerAt(line, below), headerAt(1, all))
	}
	tableAbove := func(line int, above, all string) []reading {
		return []reading{{fmt.Sprint("--last-line ", line-1), ReadOptions{LastLine: line - 1}, above},
			{fmt.Sprint("--keep-lines ", line), ReadOptions{KeepLines: lines(line, line)}, all}}
	}
	for name, c := range map[string]struct {
		text, key string
		line      int
		readings  []reading
	}{
		"quote in TSV": {"id\ttitle\tprice\n1\tFirst\t10\n2\t\"Best of, part one\t20\n3\tThird\t30\n4\tSingle 12\"\t40\n5\tFifth\t50\n",
			"{id}", 3, quotes("1 2 3 4 5", "1 2 5")},
		"quote takes one row":   {"id,t,p\n1,\"Best,20\n2,12\",40\n", "{id}", 2, quotes("1 2", "1")},
		"quote to the end":      {"id,t\na,\"Best\nb,x\nc,12\"", "{id}", 2, quotes("a b c", "a")},
		"quote in first column": {"t,id\n\"Best,1\n12\",2\n", "{id}", 2, quotes("1 2", "2")},
		"quote in header":       {"id,\"t\n1,12\"\n2,x\n", "{id}", 1, quotes("1 2", "2")},
		"quote ends elsewhere":  {"id\tt\tp\n1\t\"a\tx\n2\tb\t12\"\n", "{id}", 2, quotes("1 2", "")[:1]},
		"spaces in the rows":    {"id,t\na, ok\nb,\"Rent\nc, Pipe 5\"\n", "{id}", 3, quotes("a b c", "a b")},
		"spaces in the cell":    {"id,n,t\na,20,\"Rent\nb, 40, Pipe 5\"\n", "{id}", 2, quotes("a b", "a")},
		"spaces, two columns":   {"id,t\n1,\"Rent\n2, Water\n3, Pipe 5\"\n", "{id}", 2, quotes("1 2 3", "1")},
		"one irregular row":     {"id,t,p\n1,\"Best of, one,20\n2,x,30\n3,12\",40\n", "{id}", 2, quotes("", "1")[1:]},
		"ditto marks":           {"id;t\n1;x\n2;\"\n3;\"\n", "{id}", 3, quotes("1 2 3", "1 2")},

		"statement": {"Account;12345\nDate;2026-04-01\n\nDate;Amount\n2026-03-01;12,50\n2026-03-02;-3,00\n",
			"{Date}", 4, headerAt(4, "2026-03-01 2026-03-02")},
		"preamble without a gap": {"Date;2026-04-01\nAmount;Date\n5;2026-03-01\n", "{Date}", 2, headerAt(2, "2026-03-01")},
		"narrow preamble":        {"Date;2026-04-01\nNo;Date;Sum\n1;2026-03-01;5\n", "{Date}", 2, headerAt(2, "2026-03-01")},
		"title is a column name": {"Date\nDate;Amount\n2026-03-01;5\n", "{Date}", 2, headerAt(2, "2026-03-01")},

		"wide title":          {"Account,DE0212,EUR\nDate,Payee,Memo\n2026-01-02,Acme,rent\n", "{#}", 1, title(2, "1", "1 2")},
		"title with a blank":  {"Statement;March;\nDate;Memo;Amount\n01.02.2026;a;5,00\n", "{#}", 1, title(2, "1", "1 2")},
		"title with a comma":  {"Smith, John\nDate;Memo;Amount, EUR\n01.02.2026;a;5,00\n", "{#}", 1, headerAt(1, "1 2")},
		"title of two lines":  {"Banque;Coop\nClient;Ann\n\nJour;Somme due\n2026-03-01;5\n", "{#}", 1, title(4, "1", "1 2 3")},
		"title of one column": {"Orders\nid\n1\n2\n3\n4\n", "{#}", 1, title(2, "1 2 3 4", "1 2 3 4 5")},

		"joined, other case": {"Name,Value\nfoo,1\nname,value\nbar,2\n", "{Name}", 3, repeats("foo bar", "foo name bar")},
		"joined, renamed":    {clean + byteOrderMark + "id,town\n3,x\n", "{id}", 4, tableAbove(4, "1 2", "1 2 id 3")},
		"table above":        {"no,name\n7,x\n" + clean, "{id}", 1, headerAt(3, "1 2")},
		"joined":             {clean + "id,name\n3,x\n", "{id}", 4, repeats("1 2 3", "1 2 id 3")},
		"joined with marks":  {byteOrderMark + clean + byteOrderMark + "\"ID\",\"Name\"\n3,x\n", "{id}", 4, repeats("1 2 3", "1 2 ID 3")},
		"joined, reordered":  {clean + "name,id\nx,3\nid,name\n4,y\n", "{id}", 4, repeats("1 2 3 4", "1 2 name x id 4")},
		"joined with hints":  {"sep=;\nid;a\n1;x\n" + byteOrderMark + "sep=;\nid;a\n2;y\n", "{id}", 5, repeats("1 2", "1 id 2")},
		"joined, other hint": {"sep=;\nid\n1\nsep=,\nid\n", "{id}", 4, tableAbove(4, "1", "")[:1]},
		"glued with a mark":  {"sku\na\nb" + byteOrderMark + "sku\n", "{#}", 3, tableAbove(3, "", "1 2")[1:]},
		"glued columns":      {"id,name\n1,Alid,name\n2,Bob\n", "{id}", 2, nil},

		"total":                 {"id,n\na,1\nb,2\nTotal,3\n", "{id}", 4, totals("a b", "a b Total")},
		"total in Finnish":      {"id;n\na;1\nb;1\nYhteensä;2\n", "{id}", 4, totals("a b", "a b Yhteensä")},
		"total, numbered":       {"id,item,n\n1,a,5\n2,b,6\n3,TOTAL,11\n", "{id}", 4, totals("1 2", "1 2 3")},
		"numbered, with a mean": {"id,item,n,p,sum\n1,a,2,5,10\n2,b,1,7,7\n3,Total,3,5.67,17\n", "{id}", 4, totals("1 2", "1 2 3")},
		"total and remark":      {"id,n\na,1\nb,2\nSumme,3\nStand: heute,\n", "{id}", 4, totals("a b Stand: heute", "a b Summe Stand: heute")},
		"subtotals": {"g,n\nNorth,1\nNorth,2\nNorth Total,3\nSouth,4\nSouth Total,4\nGrand Total,7\n", "{#}", 4,
			totals("1 2 3", "1 2 3 4 5 6")},
		"total with currency":   {"id,n\na,EUR 1.50\nb,EUR 2\nTotal due,EUR 3.50\n", "{#}", 4, totals("1 2", "1 2 3")},
		"subtotal of a group":   {"g,id,n\nN,a,1\nN,b,2\nN,N total,3\nS,c,4\nS,Total,4\n", "{#}", 4, totals("1 2 3", "1 2 3 4 5")},
		"total and a mean":      {"id,n,price\na,70,2\nb,50,4\nTotal,120,3\n", "{id}", 4, totals("a b", "a b Total")},
		"total of zero":         {"id,n\na,5\nb,-5\nTotal,0\n", "{id}", 4, totals("a b", "a b Total")},
		"total on top":          {"id,n\nTotal,3\na,1\nb,2\n", "{id}", 2, []reading{{"--skip-lines 2", ReadOptions{SkipLines: lines(2, 2)}, "a b"}}},
		"average above a count": {"id,n\na,10\nb,20\nc,60\nAverage,30\nCount,3\n", "{id}", 5, totals("a b c Count", "a b c Average Count")},
		"average":               {"id,n\na,10\nb,30\nAverage,20\n", "{id}", 4, totals("a b", "a b Average")},
		"sum without a label":   {"id,n\na,1\nb,2\n,3\n", "{#}", 4, totals("1 2", "1 2 3")},
		"long sum in a table":   {"id,n\na,1.5\nb,2.25\n,3.75\nc,9\n", "{#}", 4, totals("1 2 3", "1 2 3 4")},
		"rule":                  {"id,n\n--,-\na,1\n", "{id}", 2, totals("a", "-- a")},
		"page number":           {clean + "Page 1 of 2,\n", "{#}", 4, totals("1 2", "1 2 3")},
		"disclaimer":            {clean + "Prices may be delayed,\n", "{#}", 4, tableAbove(4, "1 2", "1 2 3")},
		"psql":                  {"id\na\nb\n(2 rows)\n", "{id}", 4, totals("a b", "a b (2 rows)")},
	} {
		for _, newline := range []string{"\n", "\r\n"} {
			text := strings.ReplaceAll(c.text, "\n", newline)
			keys, err := readKeys(text, c.key, ReadOptions{})
			if err == nil || !strings.HasPrefix(strings.Replace(err.Error(), ":", " ", 1), fmt.Sprintf("line %d ", c.line)) {
				t.Errorf("%s: keys %q, error %v, want an error for line %d", name, keys, err, c.line)
				break
			}
			for _, r := range c.readings {
				if !strings.Contains(err.Error(), r.flag) {
					t.Errorf("%s: %v, want %s", name, err, r.flag)
				}
				if keys, err := readKeys(text, c.key, r.o); err != nil || keys != r.wantKeys {
					t.Errorf("%s with %s: keys %q, error %v, want %q", name, r.flag, keys, err, r.wantKeys)
				}
			}
		}
	}
}

func TestUnambiguousFilesNeedNoFlag(t *testing.T) {
	for text, want := range map[string]string{
		"id,address\n1,\"12 Main St\nSpringfield, IL\"\n":                     "1",
		"id,address,n\na,\"Main St, 12\nFlat 2, left, top\nRome, Italy\",5\n": "a",
		"id,note\n1,\"Dear Ann,\n\nwe paid 1,000 euros,\nBob\"\n":             "1",
		"id,json\na,\"{\n  \"\"x\"\": 1,\n  \"\"y\"\": 2\n}\"\n":              "a",
		"id\tnote\tn\n1\t\"one\ntwo\"\t5\n":                                   "1",
		"id,\"Amount\n(EUR)\"\n1,5\n":                                         "1",
		"id,brand,n\n1,Esso,1\n2,Aral,5\n3,Total,4\n":                         "1 2 3",
		"id,brand,n,qty\n1,Esso,1,1\n2,Aral,5,1\n3,Total,4,2\n":               "1 2 3",
		"id,n\nEsso,1\nTotal,4\nAral,5\n":                                     "Esso Total Aral",
		"id,n\nTotal,4\nEsso,1\nAral,5\n":                                     "Total Esso Aral",
		"id,country,n\nEsso,US,1\nTotal,France,4\n":                           "Esso Total",
		"id,year\nAlien,1979\nTotal Recall,1990\n":                            "Alien Total Recall",
		"id,a,n,note\n1,a,10,x\n2,b,20,y\n3,c,30,\n":                          "1 2 3",
		"id,name\n1,'t Hooft\n2,'-\n3,=1+1\n4,'007\n":                         "1 2 3 4",
		"id,name\nFR,France\nID,Indonesia\n":                                  "FR ID",
		"id,name\nvalid,username\n":                                           "valid",
		"id,age,size\nAl,3,90\nBob,unknown,n/a\nCy,old,\n":                    "Al Bob Cy",
		"id,name\n1,Al\n2,Bob\nguest,Cy\n3,Di\n":                              "1 2 guest 3",
		"id,town\nAl,Rome\n\nBob,Oslo\n":                                      "Al Bob",
		"id,name,n\n1,a,10\n2,b,20\n3,Colgate Total,30\n":                     "1 2 3",
		"id,n\na,10\nb,20\nc,30\n":                                            "a b c",
		"id\tcode\n1\t\"if x:\n\tprint(x)\"\n":                                "1",
		"id,address\n1,\"Flat 2\n12, rue Haute\"\n":                           "1",
		"id,address,n\na,\"Main St, 12\nRome, Italy\",5\n":                    "a",
		"id,2026\na,1\n": "a",
		"id,2fa\na,on\n": "a",
		"id,type,channel\nAl,Lead,Web\nBo,Customer,Email\n":                      "Al Bo",
		"id,country\nde,DE\nno,NO\n":                                             "de no",
		"id,json\n1,\"{\n\"\"a\"\":1,\"\"b\"\":2\n}\"\n":                         "1",
		"id,note\n1,\"Paid\nin all 1,000\"\n":                                    "1",
		",id,a,n\n,1,x,5\n,2,,\n":                                                "1 2",
		",id\n,a\n\n,b\n":                                                        "a b",
		"id,2025,2026\n\na,1,2\n":                                                "a",
		"Account;12345\nPeriod;March\n\nid;n\n1;-\n":                             "1",
		"a," + byteOrderMark + "id\nx,1\n":                                       "1",
		byteOrderMark + byteOrderMark + zoe + "\n" + byteOrderMark + bob:         "1 2",
		byteOrderMark + "[" + zoe + "]" + byteOrderMark + "[" + bob + "]" + "\n": "1 2",
	} {
		if keys, err := readKeys(text, "{id}", ReadOptions{}); err != nil || keys != want {
			t.Errorf("%q: keys %q, error %v", text, keys, err)
		}
	}
}

func TestExportedEntriesAreNotTotals(t *testing.T) {
	for _, text := range []string{"key,value\na,1\nb,2\nc,4\nd,7\n", "key,value\nvotes/a,1\nvotes/b,2\nvotes/total,3\n"} {
		if err := ReadRecords(strings.NewReader(text), "", ReadOptions{}, func(Record) error { return nil }); err != nil {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestOptionsDoNotHideOtherAmbiguities(t *testing.T) {
	utf16 := encoded(t, unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), "id\n1\n")
	names := []string{"id", "name"}
	for _, f := range []readCase{
		{text: clean + clean, o: ReadOptions{HeaderLine: 1}, wantMessage: "line 4 repeats the header"},
		{text: clean, o: ReadOptions{Columns: names}, wantMessage: "line 1 repeats the header"},
		{text: "id,a,b\n1,\"x\n2,y\"\n", o: ReadOptions{Pad: true}, wantMessage: "--multiline"},
		{text: clean + "(2 rows)\n", o: ReadOptions{Pad: true}, wantMessage: "line 4 looks like a footer"},
		{text: "id,n\na,1\nb,1\nSubtotal,2\nc,2\nTotal,4\n", o: ReadOptions{LastLine: 5}, wantMessage: "line 4 looks like a row of totals"},
		{text: "Shop,A\nid,n\na,1\nShop,B\nid,n\nb,2\n", o: ReadOptions{RepeatedHeaders: Drop}, wantMessage: "line 4 looks like a title"},
		{text: "id\n1\n" + utf16, wantMessage: "--encoding"},
	} {
		if _, _, err := f.read(t); err == nil || !strings.Contains(err.Error(), f.wantMessage) {
			t.Errorf("%q: %v, want %q", f.text, err, f.wantMessage)
		}
	}
}

func TestDecidedFiles(t *testing.T) {
	for name, f := range map[string]readCase{
		"reordered": {text: "id,name\n1,Zoë\nname,id\nBob,2\n", o: ReadOptions{RepeatedHeaders: Drop}, wantMessage: "headers: line 3"},
		"totals":    {text: "id,name\n--,----\n1,Zoë\n2,Bob\n(2 rows)\n", o: ReadOptions{Totals: Drop}, wantMessage: `line 5: skipped a footer: "(2 rows)"`},
		"marks":     {text: "1,Zoë\n" + byteOrderMark + "2,Bob\n", o: ReadOptions{Columns: []string{"id", "name"}}},
		"skipped":   {text: "id,name\r\n1,Zoë\r\n\"open\r\n\r\n2,Bob\r\n", o: ReadOptions{SkipLines: lines(3, 3)}},
		"last line": {text: clean + "Total,2\n", o: ReadOptions{LastLine: 4}, want: cleanResult + ` Total={"id":"Total","name":"2"}`},
	} {
		if f.want == "" {
			f.want = cleanResult
		}
		if got, notes, err := f.read(t); err != nil || got != f.want || !strings.Contains(notes, f.wantMessage) {
			t.Errorf("%s: %s, notes %q, error %v", name, got, notes, err)
		}
	}
}

func TestEscapedFormulasRoundTrip(t *testing.T) {
	for _, cell := range []string{"=1+1", "'=1+1", "''@a", " -x", "'t Hooft", "'", "' =a", "-5", "'-5", "-$400.00", "'-$400.00", "''-3.20 €"} {
		value := string(appendField(appendField([]byte("{"), "id", "1"), "=a", cell)) + "}"
		file, _, err := write(WriteOptions{Format: CSV}, values(value)...)
		if err != nil {
			t.Fatal(err)
		}
		if got, _, err := (readCase{text: file, o: ReadOptions{FormulaEscapes: Drop}}).read(t); err != nil || got != "1="+value {
			t.Errorf("%q: %s, %v", file, got, err)
		}
	}
}

// Exports of 0.9.0 escape amounts too.
func TestEscapedAmountsAreRestored(t *testing.T) {
	for written, want := range map[string]string{
		"'-$400.00": "-$400.00", "'-3.20 €": "-3.20 €", "''-$400.00": "'-$400.00", "-$400.00": "-$400.00",
		"'$400.00": "'$400.00", "'-5": "'-5",
	} {
		for choice, want := range map[Choice]string{Drop: want, Keep: written} {
			got, _, err := (readCase{text: "id,a\n1," + written + "\n", o: ReadOptions{FormulaEscapes: choice}}).read(t)
			if err != nil || got != `1={"id":"1","a":"`+want+`"}` {
				t.Errorf("%q with %v: %s, %v", written, choice, got, err)
			}
		}
	}
}

func TestDirectoryFilter(t *testing.T) {
	dir := t.TempDir()
	plain := []string{".env.example", ".gitignore", "a.txt"}
	metadata := []string{".DS_Store", ".git/config", "__MACOSX/._a.txt", "sub/.git", "sub/.hg/x", "sub/.svn/x"}
	secrets := []string{".env", "sub/.env.local", "sub/.ssh/key", "tls.pem"}
	for _, name := range slices.Concat(plain, metadata, secrets) {
		path, content := filepath.Join(dir, name), "text"
		if name == "tls.pem" {
			content = "-----BEGIN EC PRIVATE" + " KEY-----\n"
		}
		if os.MkdirAll(filepath.Dir(path), 0o700) != nil || os.WriteFile(path, []byte(content), 0o600) != nil {
			t.Fatal("cannot create", path)
		}
	}
	for _, c := range []struct {
		o           ReadOptions
		want        []string
		wantMessage string
	}{
		{ReadOptions{}, nil, `".env": the file may hold credentials`},
		{ReadOptions{Secrets: Drop}, plain, `credentials: ".env", "sub/.env.local", "sub/.ssh/key", "tls.pem"`},
		{ReadOptions{Secrets: Keep}, slices.Concat(plain, secrets), `skipped ".DS_Store", ".git", "__MACOSX", "sub/.git"`},
		{ReadOptions{Secrets: Keep, AllFiles: true}, slices.Concat(plain, secrets, metadata), ""},
	} {
		var keys []string
		var messages string
		c.o.Note = func(text string) { messages += text }
		err := ReadDirectory(dir, c.o, func(r Record) error {
			keys = append(keys, r.Key)
			return nil
		})
		slices.Sort(keys)
		if messages += fmt.Sprint(err); !slices.Equal(keys, slices.Sorted(slices.Values(c.want))) || !strings.Contains(messages, c.wantMessage) {
			t.Errorf("%+v: %q, %s", c.o, keys, messages)
		}
	}
}

func TestParseLines(t *testing.T) {
	var l Lines
	if err := l.Set("2, 7-9"); err != nil || l.String() != "2,7-9" || !l.has(8) || l.has(3) {
		t.Errorf("%v, %v", l, err)
	}
	for _, text := range []string{"", "0", "3-", "9-7", "a"} {
		if l.Set(text) == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func TestPlainTableHasNoTitle(t *testing.T) {
	for _, text := range []string{
		"Date,Payee,Memo\n2026-01-02,Acme,rent\n2026-01-03,Bob,food\n",
		"Payee,Memo\nAcme,rent\nBob,food\n",
		"Payee,Memo,\nAcme,rent,late\nBob,food,paid\n",
	} {
		_, notes, err := readCase{text: text, key: "{#}"}.read(t)
		if err != nil || strings.Contains(notes, "may be a title") {
			t.Errorf("%q: got the notices %q and the error %v", text, notes, err)
		}
	}
}
