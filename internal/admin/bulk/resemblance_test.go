package bulk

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
		{"id\nen\nid\nit\n", header + "3", 3, 0},
		{clean + "id,town\n3,x\n", header + "4", 4, 0},
		{"id,mass\n1,5\ndate,kg\n", header + "3", 2, 0},
		{"id,2026-04-01\na,5\n", "resembles a label and its value", 1, 0},
		{"id,2026-04-01\nen,yes\nid,no\n", header + "3", 2, 0},
		{"id,errors\nweb,0\ndb,1\ncache,0\nqueue,1\n", summary + "5", 4, 0},
		{"id,price\nbasic,10\nplus,20\npro,30\nteam,60\n", summary + "5", 4, 0},
		{"id,n\na,1\nb,2\nTotal,99\n", summary + "4", 3, 0},
		{"id,n,m\na,1,1\nb,2,1\nTotal,3,7\n", summary + "4", 3, 0},
		{"id,n\nSubtotal:,4\na,1\nb,2\n", summary + "2", 3, 0},
		{"id,n\na,1\nb,2\nAverage,7\n", summary + "4", 3, 0},
		{"id,item,n\n1,a,10\n2,b,20\n3,Colgate Total,30\n", summary + "4", 3, 0},
		{clean + "Source: shop,\n", summary + "4", 3, 0},
		{"id\na\n7 rows selected\n", summary + "3", 2, 0},
		{"id,n\na,1.5\nb,2.25\n,3.75\n", summary + "4", 3, 1},
		{"id;n\n1;1.000,50\n2;-0,25\nAlles;1.000,25\n", summary + "4", 3, 1},
		{"g,id,n\nN,a,1\nN,b,2\nN,,3\nS,c,4\n", summary + "4", 4, 1},
		{"id,n\na,1\nb,2\nAverage,1.5\n", summary + "4", 3, 1},
		{"id,n\n--,-\na,1\n", summary + "2", 2, 1},
		{clean + "Page 1 of 2,\n", summary + "4", 3, 1},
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

// randomTable returns a header and rows that invite wrong guesses. No row of several cells repeats
// the whole header, and no row with the label of a total has a sum.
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
		hasLabel := slices.ContainsFunc(cells, func(cell string) bool { return slices.Contains(labels, cell) })
		for i, cell := range cells {
			if hasLabel && strings.ContainsAny(cell, "0123456789") { // no other cells add up to this power of two
				cells[i] = strconv.Itoa(1 << (20 + len(table)))
			}
		}
		if len(names) > 1 && (row{cells: cells}).hasNames(names) {
			cells[0] = "other"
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
