package lake

import (
	"github.com/parquet-go/parquet-go"

	"github.com/scribe-ledger/scribe/internal/admin/history"
)

// columnsOf returns the values of a row, in the order of history.Row's fields. It reuses buffer.
//
// The library can do this itself, but its fast path misreads its own bitmap of nulls in v0.32.0, and writes
// empty values in their place. Its other path uses reflection, and doubles the CPU time of an export.
func columnsOf(r *history.Row, buffer parquet.Row) parquet.Row {
	var value string
	if r.Value != nil {
		value = *r.Value
	}
	b := columnBuilder{values: buffer[:0]}
	b.addRequired(parquet.Int64Value(r.Seq))
	b.addRequired(parquet.Int64Value(r.Time.UnixMicro()))
	b.addRequired(parquet.ByteArrayValue([]byte(r.Op)))
	b.addOptional([]byte(r.Writer), r.Writer != "")
	b.addRequired(parquet.Int64Value(r.Batch))
	b.addOptional([]byte(r.Key), r.Key != "")
	b.addOptional(r.KeyBytes, r.KeyBytes != nil)
	b.addOptional([]byte(value), r.Value != nil)
	b.addOptional(r.ValueBytes, r.ValueBytes != nil)
	b.addOptional([]byte(r.ContentType), r.ContentType != "")
	b.addOptional([]byte(r.SubjectID), r.SubjectID != "")
	b.addOptional([]byte(r.Omitted), r.Omitted != "")
	return b.values
}

// A columnBuilder adds one column after another to an empty row. In a flat schema, the definition level
// is 1 for an optional column that has a value, and otherwise 0.
type columnBuilder struct{ values parquet.Row }

func (b *columnBuilder) addRequired(v parquet.Value) {
	b.values = append(b.values, v.Level(0, 0, len(b.values)))
}

func (b *columnBuilder) addOptional(content []byte, isSet bool) {
	v := parquet.NullValue().Level(0, 0, len(b.values))
	if isSet {
		v = parquet.ByteArrayValue(content).Level(0, 1, len(b.values))
	}
	b.values = append(b.values, v)
}
