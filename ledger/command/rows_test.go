package command

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/tlog"
)

type meterFunc func(total Rows, addedBytes int) error

func (f meterFunc) ChargeRows(total Rows, addedBytes int) error {
	return f(total, addedBytes)
}

// taggedPuts returns a table with an index, and for each count a put with that many rows of 500 bytes.
func taggedPuts(counts ...int) (*index.Table, []Op) {
	f, _ := index.NewField("tags", index.Text)
	table := new(index.Table)
	table.Add(index.Definition{Name: "by-tag", Fields: []index.Field{f}}, 1)
	ops := make([]Op, len(counts))
	for i, count := range counts {
		tags := make([]string, count)
		for j := range tags {
			tags[j] = fmt.Sprintf(`"%0500d"`, j)
		}
		ops[i] = Op{Op: tlog.OpPut, Key: fmt.Append(nil, i), Value: []byte(`{"tags":[` + strings.Join(tags, ",") + `]}`)}
	}
	return table, ops
}

// TestLargeRowsAreNotHeldWhileTheMeterWaits also checks that small rows are derived only once.
func TestLargeRowsAreNotHeldWhileTheMeterWaits(t *testing.T) {
	table, ops := taggedPuts(2, 256, 2, 256)
	var r Rows
	charged, derived := 0, 0
	meter := meterFunc(func(total Rows, addedBytes int) error {
		encodedBytes := total.EncodedBytes()
		if uncharged := len(r.encoded) - charged; uncharged > maxUnchargedBytes || cap(r.encoded) > 2*len(r.encoded) {
			t.Errorf("%d bytes are held, and %d are charged", cap(r.encoded), charged)
		}
		if charged += addedBytes; charged != encodedBytes {
			t.Errorf("the charges add up to %d bytes, want %d", charged, encodedBytes)
		}
		return nil
	})
	for i, op := range ops {
		value := index.NewValue(false, op.Value, nil)
		if err := r.addCharged(meter, func() { derived++; r.addPut(&table.All()[0], uint64(i), op.Key, &value) }); err != nil {
			t.Fatal(err)
		}
	}
	want, _ := DeriveRows(table, ops)
	if !bytes.Equal(r.encoded, want.encoded) || !reflect.DeepEqual(r.Totals(), want.Totals()) || charged != len(want.encoded) || derived != 6 {
		t.Errorf("%+v in %d derivations with %d bytes charged, want %+v", r.Totals(), derived, charged, want.Totals())
	}
}

func TestMeterRejectsRows(t *testing.T) {
	for _, count := range []int{1, 256} {
		table, ops := taggedPuts(count)
		w := &Write{Ops: ops, RowMeter: meterFunc(func(Rows, int) error { return ErrTooManyRows })}
		if _, err := EncodeIndexed(w, Lookups{}, table); !errors.Is(err, ErrTooManyRows) {
			t.Errorf("%d rows: %v", count, err)
		}
	}
}

func TestRowTotalsAgree(t *testing.T) {
	table, ops := taggedPuts(3, 256)
	data, encoded, err := EncodeWithTotals(&Write{Ops: ops}, Lookups{}, table)
	if err != nil {
		t.Fatal(err)
	}
	forwarded, err := ForwardedRows(data)
	if decoded := RowTotalsOf(data); err != nil || decoded.Count != 259 || !reflect.DeepEqual(encoded, decoded) || !reflect.DeepEqual(forwarded, decoded) {
		t.Errorf("encoded %+v, forwarded %+v, decoded %+v: %v", encoded, forwarded, decoded, err)
	}
}
