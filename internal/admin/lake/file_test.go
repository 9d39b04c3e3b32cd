package lake

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/format"

	"github.com/scribe-ledger/scribe/internal/admin/history"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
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

func TestColumnsFollowTheSchema(t *testing.T) {
	full := history.Row{Seq: 1, Time: time.UnixMicro(2), Op: "a", Writer: "b", Batch: 3, Key: "c", KeyBytes: []byte("d"),
		Value: new("e"), ValueBytes: []byte("f"), ContentType: "g", SubjectID: "h", Omitted: "i"}
	for _, row := range []history.Row{full, {Time: full.Time, Op: "a"}} {
		got, want := columnsOf(&row, nil), parquet.SchemaOf(row).Deconstruct(nil, &row)
		if !got.Equal(want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}

// optionalColumns sets each optional column of a row.
var optionalColumns = map[string]func(r *history.Row, text string){
	"writer":       func(r *history.Row, text string) { r.Writer = text },
	"key":          func(r *history.Row, text string) { r.Key = text },
	"key_bytes":    func(r *history.Row, text string) { r.KeyBytes = []byte(text) },
	"value":        func(r *history.Row, _ string) { r.Value = new("") }, // an empty value is not a null
	"value_bytes":  func(r *history.Row, text string) { r.ValueBytes = []byte(text) },
	"content_type": func(r *history.Row, text string) { r.ContentType = text },
	"subject_id":   func(r *history.Row, text string) { r.SubjectID = text },
	"omitted":      func(r *history.Row, text string) { r.Omitted = text },
}

// wantNulls writes rows in which the optional columns are set according to isSet, and checks the file's
// nulls. It reads the stored values, because a history.Row cannot tell a null from an empty string.
func wantNulls(t *testing.T, count, textBytes int, isSet func(row int) bool) {
	t.Helper()
	w := newFileWriter()
	defer w.out.Close()
	text := strings.Repeat("x", textBytes)
	want := make(map[string][]bool)
	for i := range count {
		row := history.Row{Seq: int64(i)}
		for _, name := range slices.Sorted(maps.Keys(optionalColumns)) {
			hasValue := isSet(i)
			if hasValue {
				optionalColumns[name](&row, text)
			}
			want[name] = append(want[name], hasValue)
		}
		testkit.NoError(t, w.add(row))
	}
	body, err := w.finish(new(state))
	testkit.NoError(t, err)
	f, err := parquet.OpenFile(body.Bytes, body.Size)
	testkit.NoError(t, err)
	reader := parquet.NewGenericReader[any](f)
	defer reader.Close()
	fields, rows := f.Schema().Fields(), make([]parquet.Row, 1)
	for i := range count {
		if n, err := reader.ReadRows(rows); n != 1 {
			t.Fatalf("reading row %d of %d: %v", i, count, err)
		}
		for column, field := range fields {
			isNull := rows[0][column].IsNull()
			if field.Optional() && isNull == want[field.Name()][i] {
				t.Fatalf("%s in row %d of %d: null is %t", field.Name(), i, count, isNull)
			}
		}
	}
}

func TestNullsStayNull(t *testing.T) {
	t.Run("one run of values", func(t *testing.T) {
		for first := range 66 {
			for _, length := range []int{1, first, 64 - first} {
				wantNulls(t, 130, 1, func(row int) bool { return first <= row && row < first+length })
			}
		}
	})
	t.Run("random", func(t *testing.T) {
		random := rand.New(rand.NewPCG(1, 2))
		for _, count := range []int{1, 2, 3, 7, 8, 9, 63, 64, 65, 127, 128, 129, bufferedRows - 1, bufferedRows, bufferedRows + 1, 1000} {
			for _, share := range []float64{0, 0.02, 0.1, 0.5, 0.9, 0.98, 1} {
				wantNulls(t, count, 1, func(int) bool { return random.Float64() < share })
			}
		}
	})
	t.Run("several pages and row groups", func(t *testing.T) {
		random := rand.New(rand.NewPCG(3, 4))
		wantNulls(t, 1500, rowGroupBytes/1000, func(int) bool { return random.IntN(5) == 0 })
	})
}
