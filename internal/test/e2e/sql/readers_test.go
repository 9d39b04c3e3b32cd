//go:build sql

package sql

import (
	"bytes"
	"flag"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

var readers = flag.String("readers", "duckdb,pyarrow,polars", "the Parquet readers of compare_parquet.py to test")

func TestReadersFindEveryValue(t *testing.T) {
	s := newExportSite(t, e2e.NewMasterKeyFile(t).Env())
	const export = "scribe export --parquet out --verifier-key ledger.pub"
	s.WantOutput("scribe add balances/old 5; scribe del balances/old; scribe add balances/ann 100; " +
		"scribe add balances/bob 25000; scribe add balances/eve 7; " + export)
	s.WantOutput("scribe del balances/eve; " + export) // a file without any value
	c := e2e.VerifyingClient(t, s.URL(""), s.VerifierKey(), client.Options{})
	ops := make([]client.BatchOp, 500)
	for batch := range 20 {
		for i := range ops {
			n := batch*len(ops) + i
			op := client.BatchOp{Op: client.OpPut, Key: fmt.Sprint("orders/", n), Value: fmt.Appendf(nil, "%0*d é😀\x00", n%200, n)}
			switch {
			case i == 250:
				op.Value = bytes.Repeat([]byte{[]byte("x\xfe")[batch%2]}, 900<<10)
			case n%7 == 0 && batch > 0:
				op.Op, op.Key, op.Value = client.OpDelete, ops[i].Key, nil
			case n%11 == 0:
				op.Value = nil
			case n%13 == 0:
				op.Key, op.Value, op.ContentType = op.Key+"\xff", append(op.Value, 0xff), "image/png"
			case n%17 == 0:
				op.Subject = "ann"
			}
			ops[i] = op
		}
		if _, err := c.Batch(t.Context(), ops, ""); err != nil {
			t.Fatal(err)
		}
	}
	s.WantOutput("scribe erase ann --yes")
	keys := e2e.Protect(t, s.Process)
	keys.MustRun("put", "signed", "1")
	as := " --access-key-file " + keys.File("alice")
	s.WantOutput(export + as + "; scribe export --history -o history.ndjson" + as)
	s.wantRows("SELECT count(DISTINCT file_name), max(row_group_id) FROM parquet_metadata('out/*.parquet')", "3 1;")
	s.wantRows("SELECT count(writer), count(key_bytes) > 0, count(omitted) > 0, count(*) FILTER (op = 'erasure') FROM 'out/*.parquet'",
		"1 True True 1;")
	s.compareReaders()
}

// TestReadersFindEveryNull writes files of many sizes, in which each kind of row is rare or common.
func TestReadersFindEveryNull(t *testing.T) {
	s := newExportSite(t, e2e.NewMasterKeyFile(t).Env())
	c := e2e.VerifyingClient(t, s.URL(""), s.VerifierKey(), client.Options{})
	const export = "scribe export --parquet out"
	s.WantOutput("scribe put balances/ann 25000; scribe put empty ''; scribe del empty; " + export) // for the filters
	random := rand.New(rand.NewPCG(1, 2))
	written, omitted := 3, 0
	for _, count := range []int{1, 3, 7, 8, 9, 63, 64, 65, 129, 255, 256, 257, 1000} {
		for _, share := range []float64{0.03, 0.5, 0.97} {
			ops := make([]client.BatchOp, count)
			for i := range ops {
				op := client.BatchOp{Op: client.OpPut, Key: fmt.Sprint("events/", written+i), Value: []byte("v")}
				if random.Float64() < share {
					op.Key += "\xff"
				}
				if random.Float64() < share {
					op.Value = []byte("\xfe")
				}
				if random.Float64() < share {
					op.ContentType = "text/plain"
				}
				// A value in the second row, and in none of the next 62, misled the library's mask of nulls.
				if i == 1 || (share > 0.1 && random.Float64() < share) {
					op.Subject = "ann"
					omitted++
				}
				ops[i] = op
			}
			if _, err := c.Batch(t.Context(), ops, ""); err != nil {
				t.Fatal(err)
			}
			written += count
			s.WantOutput(export)
		}
	}
	s.WantOutput("scribe export --history -o history.ndjson")
	s.wantRows("SELECT count(*) FROM 'out/*.parquet' WHERE omitted IS NULL", fmt.Sprint(written-omitted, ";"))
	s.compareReaders()
}

// compareReaders checks that each reader finds the rows of history.ndjson in the folder out.
func (s exportSite) compareReaders() {
	for reader := range strings.SplitSeq(*readers, ",") {
		s.t.Run(reader, func(t *testing.T) {
			cmd := exec.Command(python(t), inRepository(t, "internal/test/e2e/sql/compare_parquet.py"), reader, "out", "history.ndjson")
			cmd.Dir = s.WorkDir
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Errorf("%v: %s", err, out)
			}
		})
	}
}
