package datafile

import (
	"encoding/csv"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// A row that only resembles a header or a summary is imported with a note. Totals: Drop skips it only
// if more than a word marks it.
func TestResemblanceIsANote(t *testing.T) {
	const header, summary = "resemble headers: line ", "resemble totals, footers or rules: line "
	for _, c := range []struct {
		text, note    string
		rows, dropped int
	}{
		{"id,name\nen,English\nid,Indonesian\nit,Italian\n", header + "3", 3, 0},
		{"name,val\nhost,localhost\nport,80\nmode,fast\n", "may be a title", 3, 0},
		{"name,score\nann,n/a\nbob,12\n", "may be a title", 2, 0},
		{"id,price,qty\n1,5,2\n2,6,3\nid,stock,cost\n3,100,7\n", header + "4", 4, 0},
		{"title,year\nUp,2009\nHeat,1995\nGone with the Wind,\n", summary[:len(summary)-1], 3, 0},
		{"id\nen\nid\nit\n", header + "3", 3, 0},
		{"email\na@x.com\nb@x.comemail\nc@x.com\n", header + "3", 3, 0},
		{clean + "\nref,who\n7,x\n", header + "5", 4, 0},
		{"name,score\nann,10\nbob,12\n\ncarl,absent\ndan,14\n", header + "5", 4, 0},
		{"name,val\nport,80\nretries,3\n\nhost,localhost\ntimeout,30\n", header + "5", 4, 0},
		{"name,val\nhost,a\nmode,b\n\nuser,ann\nport,80\n", header + "5", 4, 0},
		{"id,qty,price\na,1,5\nb,2,6\n\nc,sold,free\nd,4,9\n", header + "5", 4, 0},
		{"id,name\nen,English\nde,German\n\nid,Indonesian\nit,Italian\n", header + "5", 4, 0},
		{"name,val\nversion,2\nname,shop\nport,80\n", header + "3", 3, 0},
		{"id,speakers\nen,1500\nit,68\nid,unknown\n", header + "4", 3, 0},
		{"day,text,amount\n,,$\n2026-04-13,Rent,-900\n", header + "2", 2, 0},
		{"item,mass\n,kg\nsalt,5\n", header + "2", 2, 0},
		{"id,mass\n1,5\ndate,kg\n", header + "3", 2, 0},
		{"en,de\nyes,ja\nde,en\nno,nein\n", header + "3", 3, 0},
		{"id,n\na,x\n" + byteOrderMark + "b,y\nc,z\n", header + "3", 3, 0},
		{"name,val\nport,80\nretries,3\nname,shop\n", header + "4", 3, 0},
		{"id,poly\n1,\"1,2\n3,4\n5,6\"\n2,x\n", "lines 2-4 are one quoted cell", 2, 0},
		{"id,t,p\n1,\"Best,20\nspare part,12\",40\n", "lines 2-3 are one quoted cell", 1, 0},
		{"id,t\n1,\"Best\nspare,12\"\n", "lines 2-3 are one quoted cell", 1, 0},
		{"id,2026-04-01\na,5\n", "resembles a label and its value", 1, 0},
		{"id,2026-04-01\nen,yes\nid,no\n", header + "3", 2, 0},
		{"id,errors\nweb,0\ndb,1\ncache,0\nqueue,1\n", "", 4, 0},
		{"id,price\nbasic,10\nplus,20\npro,30\nteam,60\n", summary + "5", 4, 0},
		{"id,n\nSubtotal:,4\na,1\nb,2\n", summary + "2", 3, 0},
		{"id,n\na,1\nb,2\nAverage,7\n", summary + "4", 3, 0},
		{"id,item,n\n1,a,10\n2,b,20\n3,Colgate Total,30\n", summary + "4", 3, 0},
		{clean + "Source: shop,\n", summary + "4", 3, 0},
		{"id\na\n7 rows selected\n", summary + "3", 2, 0},
		{"id;n\n1;1.000,50\n2;-0,25\nAlles;1.000,25\n", summary + "4", 3, 0},
		{"g,id,n\nN,a,1\nN,b,2\nN,,3\nS,c,4\n", summary + "4", 4, 1},
		{"id\na\n'=1+1\n", "--formula-escapes remove", 2, 0},
		{"id\n\"a\nb\"\n", "lines 2-3 are one quoted cell", 1, 0},
	} {
		var notes string
		keys, err := readKeys(c.text, "{#}", ReadOptions{Note: func(text string) { notes += text }})
		if err != nil || len(strings.Fields(keys)) != c.rows || !strings.Contains(notes, c.note) {
			t.Errorf("%q: keys %q, notes %q, error %v", c.text, keys, notes, err)
		}
		if keys, err := readKeys(c.text, "{#}", ReadOptions{Totals: Drop}); err != nil || len(strings.Fields(keys)) != c.rows-c.dropped {
			t.Errorf("%q without totals: keys %q, error %v", c.text, keys, err)
		}
	}
}

// In these tables, / separates rows. A row that starts with ! is a total, which Totals: Drop skips.
func TestTotalsNeedEvidence(t *testing.T) {
	for needsFlag, tables := range map[bool][]string{
		false: {
			"Anna,0/Ben,0/Suma,0/Tom,2", "Anna,0/Ben,0/Suma,0/Tom,2/Total,2", "card,0/cash,0/total,0",
			"failed,0/skipped,0/total_retries,0/passed,9", "failed,1/skipped,2/total_retries,3",
			"Total Recall,2/Tron,1/Up,1", "Alien,7/Tron,1/Up,1/Total Recall,2", "Alien,1979/Total Recall,1990",
			"a,5/b,7/Record count,2", "Shell,1/Total,1", "Shell,1/Total,1/Esso,3", "Esso,100/Aral,1/Total,100", "Esso,US,1/Total,France,4",
			"Shell,1,10.5/BP,2,20.1/Total Energies,3,7.7/Esso,9,1.0", "Esso,1/Total,4/Average,2/Aral,5",
			"Tron,1/Up,1/Total Recall,2/Heat,2", "basic,10/plus,20/total care,30", "a,100/b,200/Closing balance,300",
			"a,1/b,2/Total,99", "web,120/app,80/Grand Total,150",
		},
		true: {
			"a,5//!Total,5", "a,x,5/!Total,,5", "a,Ann/b,Bob/!Total,2",
			"a,10/b,5/!Total,=SUM(B2:B3)", "a,10/b,5/Subtotal,20/Total,24/!Page 1 of 1,",
			"Acme,50,2/Birch,75,3/Body Balance,31,/Cedar,88,1/!Total,244,6",
			"a,1204.50/b,733.19/!TOTAL EUR,1937.69", "a,3,120/b,4,73/!Total amount due,7,193",
			"Poor,10/Good,30/Average,20/Great,5/!Total,65", "a,2,5.00,10.00/b,1,7.00,7.00/!Total,3,5.67,17.00",
			"West,2,5.00,10.00/West,1,7.00,7.00/!West total,3,5.67,17.00/c,1,1,1", "a,1,1/b,2,1/!Total,3,7",
			"a,10,33%/b,10,33%/c,10,33%/!Total,30,100%", "a,33%/b,33%/c,33%/!Total,100%", "a,10/b,20/c,31/!Total,60",
			"Mon,7:30/Tue,8:45/!Total,16:15", "Opening balance,100/a,5/b,7/!Total,12", "a,9/b,−4/!Total,5",
			"a,1e3/b,2.5E-1/!Total,1000.25", "a,１２/b,3/!Total,15", "a,1/b,/c,NA/d,2/!Total,3", "a,1,4/b,2,5/!Total,3,",
			"West,1,0/West,2,7/!Total West,3,7/East,4,1/!Total East,4,1/!Grand total,7,8",
			"West,/a,1/b,2/!Total West,3", "a,1/b,2/!Total n,3", "a,1/b,2/Total West,3/c,4/!Total,7",
		},
	} {
		for _, table := range tables {
			rows := strings.Split(table, "/")
			text := "id,n,o,p"[:2+2*strings.Count(rows[0], ",")] + "\n" + strings.ReplaceAll(strings.Join(rows, "\n"), "!", "")
			var notes string
			_, err := readKeys(text, "{id}", ReadOptions{Note: func(text string) { notes += text }})
			if (err != nil) != needsFlag || !strings.Contains(notes+fmt.Sprint(err), "totals") {
				t.Errorf("%s: notes %q, error %v", table, notes, err)
			}
			var want []string
			for _, r := range rows {
				if key, _, _ := strings.Cut(r, ","); key != "" && key[0] != '!' {
					want = append(want, key)
				}
			}
			if keys, err := readKeys(text, "{id}", ReadOptions{Totals: Drop}); err != nil || keys != strings.Join(want, " ") {
				t.Errorf("%s without totals: keys %q, error %v", table, keys, err)
			}
		}
	}
}

// randomTable returns a header and rows that invite wrong guesses. No row of several cells repeats
// the whole header, no row with the label of a total has a sum, and the last row has no such label.
func randomTable(random *rand.Rand) [][]string {
	pick := func(from []string) string { return from[random.IntN(len(from))] }
	names := []string{"name", "total", "date", "price", "color", "2026", "Order no"}
	random.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	names = slices.Insert(names[:random.IntN(4)], 0, "id")
	random.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	labels := []string{"total", "Total", "Subtotal", "Total:", "Grand total", "Total Recall", "Summe", "Average", "合計"}
	words := slices.Concat(names, labels, []string{"ID", "Name", "en", "2id", "watercolor", "n/a", "Note: x", "# 1",
		"'=1+1", "Rome, Italy", "two\nlines", `5" disk`})
	pools := [][]string{words, names, {"0", "1"}, {"1", "2", "3", "6"}, {"2026-04-01", "2026-04-02"}, {"1", "2", "guest"}}
	columns := make([][]string, len(names))
	for i := range columns {
		columns[i] = pools[random.IntN(len(pools))]
	}
	table := [][]string{names}
	for size := 2 + random.IntN(8); len(table) < size; {
		cells := make([]string, len(names))
		for i := range cells {
			cells[i] = pick(columns[i])
		}
		if len(names) > 1 && (row{cells: cells}).hasNames(names) {
			cells[0] = "other"
		}
		for i, cell := range cells {
			if len(table) == size-1 && labelOf(cell, func([]string) bool { return true }) != noLabel {
				cells[i] = "other"
			}
		}
		hasLabel := slices.ContainsFunc(cells, func(cell string) bool { return slices.Contains(labels, cell) })
		for i, cell := range cells {
			if hasLabel && strings.ContainsAny(cell, "0123456789") { // no other cells add up to this power of two
				cells[i] = strconv.Itoa(1 << (20 + len(table)))
			}
		}
		table = append(table, cells)
	}
	return table
}

func TestWellFormedTablesImportWhole(t *testing.T) {
	for seed := range uint64(3000) {
		random := rand.New(rand.NewPCG(seed, 0))
		table := randomTable(random)
		var file strings.Builder
		w := csv.NewWriter(&file)
		if len(table[0]) > 1 { // one column reveals no separator
			w.Comma = rune(separators[random.IntN(len(separators))])
		}
		if err := w.WriteAll(table); err != nil {
			t.Fatal(err)
		}
		var want []string
		for _, cells := range table[1:] {
			value := []byte("{")
			for i, name := range table[0] {
				value = appendField(value, name, cells[i])
			}
			want = append(want, fmt.Sprintf("%s=%s}", cells[slices.Index(table[0], "id")], value))
		}
		for _, totals := range []Choice{Undecided, Drop} {
			got, _, err := readCase{text: file.String(), o: ReadOptions{Totals: totals}}.read(t)
			if err != nil || got != strings.Join(want, " ") {
				t.Fatalf("seed %d, totals %d: %q: records %s, error %v", seed, totals, file.String(), got, err)
			}
		}
	}
}

func TestEverySkippedTotalIsNamed(t *testing.T) {
	const groups = 12
	var notes string
	text := "id,n\n" + strings.Repeat("a,1\nb,2\nSubtotal,3\n", groups)
	_, err := readKeys(text, "{#}", ReadOptions{Totals: Drop, Note: func(text string) { notes += text }})
	if err != nil || strings.Count(notes, `skipped a row of totals: "Subtotal,3"`) != groups {
		t.Errorf("notes %q, error %v", notes, err)
	}
}
