package audit

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/sstable"
)

// TestCatalogIsACache checks that a new process reads only new entries, whichever source has filled the
// catalog, and that the verdict does not depend on the catalog's files.
func TestCatalogIsACache(t *testing.T) {
	l, o := newLedger(t), Options{Catalog: t.TempDir(), Confirm: true}
	honest, forged := l.sampleExtracts()
	l.publish()
	_, state := l.audit(nil, Options{})
	r, state := l.audit(state, o)
	if r.Before != 0 || !r.Confirmable {
		t.Fatalf("the first audit that confirms: %+v", r)
	}
	files, _ := filepath.Glob(filepath.Join(o.Catalog, "*"))
	table, err := os.ReadFile(files[0])
	testkit.NoError(t, err)
	l.Compact()
	want := l.recordExtracts(append(honest, forged...)...)[len(honest):]
	f := l.feed(nil)
	check := func(name string) {
		f.key, f.read = l.key, 0
		a := f.auditor(state, o)
		if r = f.runAudit(a); r.Confirmable || a.Close() != nil {
			t.Errorf("%s: %+v", name, r)
		}
		requireFalseExtracts(t, name, r, len(honest)+len(forged), want)
	}
	if check("intact"); uint64(f.read) != r.Audited-r.Before {
		t.Errorf("read %d entries: %+v", f.read, r)
	}
	for i := 0; i < len(table); i += len(table) / 100 {
		o.Catalog, table[i] = t.TempDir(), ^table[i]
		testkit.NoError(t, os.WriteFile(filepath.Join(o.Catalog, filepath.Base(files[0])), table, 0o600))
		check(fmt.Sprint("corrupt at ", i))
		table[i] = ^table[i]
	}
	other := l.feed(func(e *sstable.Entry) { e.Time++ })
	if r := other.runAudit(other.auditor(nil, o)); r.Findings[0].Kind != KindSegment || r.Confirmable || r.Audited != r.Checkpoint.Size {
		t.Errorf("false segment roots: %+v", r)
	}
	check("foreign")
}
