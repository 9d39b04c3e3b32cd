package command

import (
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/tlog"
)

// indexCommands returns a write, a reserved write, an add, a drop and a backfill.
func indexCommands(t testing.TB) (all [][]byte) {
	add := func(data []byte, err error) {
		if all = append(all, data); err != nil {
			t.Fatal(err)
		}
	}
	f, _ := index.NewField("a", index.Text)
	table := new(index.Table)
	d := table.Add(index.Definition{Name: "by-a", Prefix: "k", Fields: []index.Field{f}}, 9).Definition
	w := &Write{Ops: []Op{{Op: tlog.OpPut, Key: []byte("k1")}, {Op: tlog.OpPut, Key: []byte("k2"), Value: []byte(`{"a":["x","y"]}`)}}}
	add(EncodeIndexed(w, Lookups{}, table))
	add(EncodeReserved(w, Reserved{Prefix: "k"}, table))
	add(EncodeAddIndex("root", *d))
	add(EncodeDropIndex("root", *d))
	var rows Rows
	rows.AddVersion(d, &tlog.Record{Seq: 7, Key: w.Ops[1].Key}, w.Ops[1].Value)
	return append(all, EncodeBackfill(Backfill{Index: d.ID, From: 3, To: 9}, &rows))
}

func TestIndexCommands(t *testing.T) {
	summaries := []string{"with 2 index rows as of revision 1", "with 2 index rows", "add by-a", "drop by-a", "2 rows of index 1"}
	for i, data := range indexCommands(t) {
		if info, err := Describe(data); err != nil || !strings.Contains(info.Summary, summaries[i]) {
			t.Errorf("command %d: %q, %v", i, info.Summary, err)
		}
		if IsWrite(data) != (i == 0 || i == 4) || IsReserved(data) != (i == 1) || CheckForwarded(data) != nil {
			t.Errorf("command %d is misclassified", i)
		}
		for _, bad := range [][]byte{data[:len(data)-1], append(slices.Clone(data), 0)} {
			if _, err := Decode(bad); err == nil {
				t.Errorf("command %d decodes from %d bytes instead of %d", i, len(bad), len(data))
			}
		}
	}
}
