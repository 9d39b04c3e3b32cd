//go:build large

package large

import (
	"bytes"
	"path/filepath"
	"slices"
	"strings"

	"github.com/parquet-go/parquet-go"

	"github.com/scribe-ledger/scribe/internal/admin/history"
)

func exportedRow(r *history.Row) row {
	got := row{Seq: uint64(r.Seq), Micros: r.Time.UnixMicro(), Key: r.Key, Writer: r.Writer,
		IsDelete: r.Op == "delete", IsErased: r.Omitted == "erased"}
	if r.Value != nil {
		got.Value = *r.Value
	}
	return got
}

// exportParquet exports a tenant's invoices. A later call adds to the same files.
func exportParquet(l *ledger) {
	const prefix = "shop/invoices/"
	l.reader("shop").scribe("export", prefix, "--parquet", "invoices")
	files, err := filepath.Glob(l.path("invoices/*.parquet"))
	l.check("list the Parquet files", err)
	var rows []row
	for _, file := range files {
		part, err := parquet.ReadFile[history.Row](file)
		l.check("read "+file, err)
		for i := range part {
			rows = append(rows, exportedRow(&part[i]))
		}
	}
	l.wantRows("the Parquet export", slices.Values(rows), l.model.writes.under(prefix))
}

// exportHistory compares a verified export of the whole ledger with every write of the generator.
func exportHistory(l *ledger) {
	const what = "scribe export --history"
	var stderr bytes.Buffer
	export := l.command(unlimited, "export", "--history", "--subject-values", "--verifier-key", "ledger.key")
	export.Stderr = &stderr
	lines, err := export.StdoutPipe()
	l.check(what, err)
	l.start(export)

	erasures := 0
	rows := func(yield func(row) bool) {
		for r := range decodeLines[history.Row](l, what, lines) {
			switch {
			case r.Op == "erasure":
				erasures++
			case strings.HasPrefix(r.Key, "~scribe-extract/"):
				// The ledger records each evidence file as deletes of such keys.
			case !yield(exportedRow(r)):
				return
			}
		}
		err := export.Wait()
		if err != nil {
			l.t.Fatalf("%s: %v\n%s", what, err, &stderr)
		}
	}
	l.wantRows(what, rows, l.model.writes)
	if erasures != 1 {
		l.t.Fatalf("%s lists %d erasures, want 1", what, erasures)
	}
}
