package embedded

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/bulk"
)

// TestWritesWithManyRows checks that a batch with too many index rows is rejected, that a stream of
// the same puts is not, and that an export has only the documents.
func TestWritesWithManyRows(t *testing.T) {
	c, ctx := mustOpen(t, t.TempDir()), t.Context()
	if _, err := c.AddIndex(ctx, client.IndexDefinition{Name: "grid", Fields: []client.IndexField{{Path: "x"}, {Path: "y"}}}); err != nil {
		t.Fatal(err)
	}
	const sixteen, documents = "[1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16]", 40
	var ops []client.BatchOp
	for i := range documents { // each has 256 rows of 4,000 bytes
		ops = append(ops, client.BatchOp{Op: client.OpPut, Key: fmt.Sprintf("%04000d", i), Value: []byte(`{"x":` + sixteen + `,"y":` + sixteen + `}`)})
	}
	if _, err := c.Batch(ctx, ops, ""); !client.IsCode(err, client.CodeBatchTooLarge) || !strings.Contains(err.Error(), "index rows") {
		t.Fatalf("the batch: %v", err)
	}
	w := c.NewWriter(func(out client.Written) error { return out.Err })
	for _, op := range ops {
		if err := w.Write(ctx, op); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Flush(ctx); err != nil {
		t.Fatal(err)
	}
	if x, err := c.AwaitIndex(ctx, "grid", func(client.Index) {}); err != nil || x.Counts.Rows != 256*documents {
		t.Errorf("%d rows, %v", x.Counts.Rows, err)
	}
	if n, err := bulk.Export(ctx, c, new(bytes.Buffer), bulk.ExportOptions{}); err != nil || n != documents {
		t.Errorf("%d keys were exported, %v", n, err)
	}
}
