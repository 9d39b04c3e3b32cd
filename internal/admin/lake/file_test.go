package lake

import (
	"fmt"
	"strings"
	"testing"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/format"

	"github.com/scribe-ledger/scribe/internal/admin/history"
)

func TestFileIsPlainAndHasNoBoundsOfValues(t *testing.T) {
	w := newFileWriter()
	defer w.out.Close()
	value := strings.Repeat("x", rowGroupBytes/2)
	for seq := range int64(3) {
		if err := w.add(history.Row{Seq: seq, Value: &value}); err != nil {
			t.Fatal(err)
		}
	}
	body, err := w.finish(new(state))
	if err != nil {
		t.Fatal(err)
	}
	f, err := parquet.OpenFile(body.Bytes, body.Size)
	if err != nil {
		t.Fatal(err)
	}
	groups := f.Metadata().RowGroups
	if f.NumRows() != 3 || len(groups) != 2 || body.Size > int64(len(value)) {
		t.Errorf("%d rows in %d groups and %d bytes, want 3 in 2, and no uncompressed value", f.NumRows(), len(groups), body.Size)
	}
	for _, group := range groups {
		for _, column := range group.Columns {
			if column.ColumnIndexOffset != 0 {
				t.Errorf("%s has a column index", column.MetaData.PathInSchema)
			}
			if pages := column.MetaData.EncodingStats; len(pages) != 1 || pages[0].PageType != format.DataPage || pages[0].Encoding != format.Plain {
				t.Errorf("%s has the pages %v, want only plain ones of version 1", column.MetaData.PathInSchema, pages)
			}
		}
	}
}

func TestRowsBeyondTheBufferKeepTheirOrder(t *testing.T) {
	const count = 2*bufferedRows + 1
	w := newFileWriter()
	defer w.out.Close()
	for seq := range int64(count) {
		if err := w.add(history.Row{Seq: seq, Value: new(fmt.Sprint(seq))}); err != nil {
			t.Fatal(err)
		}
	}
	body, err := w.finish(new(state))
	if err != nil {
		t.Fatal(err)
	}
	rows, err := parquet.Read[history.Row](body.Bytes, body.Size)
	if err != nil || len(rows) != count {
		t.Fatalf("read %d rows, %v; want %d", len(rows), err, count)
	}
	for i, row := range rows {
		if row.Seq != int64(i) || *row.Value != fmt.Sprint(i) {
			t.Fatalf("row %d has seq %d and the value %q", i, row.Seq, *row.Value)
		}
	}
}
