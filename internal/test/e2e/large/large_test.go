//go:build large

package large

import (
	"flag"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

const minEntries = 20_000 // with fewer, some lists have only one page

var entries = flag.Int("entries", 300_000, "writes that the generator loads into the ledger")

func TestMain(m *testing.M) { e2e.Main(m) }

func checkEntriesFlag(t *testing.T) {
	if *entries < minEntries {
		t.Fatalf("-entries must be at least %d", minEntries)
	}
}

var jobs = []struct {
	name string
	run  func(*ledger)
}{
	{"add tenants", addTenants},
	{"add indexes", addIndexes},
	{"load", load},
	{"evict", evictSegments},
	{"write recent entries", writeMore},

	{"get keys", getKeys},
	{"get a large value", getLargeValue},
	{"list ranges", listRanges},
	{"continue from a cursor", continueFromCursor},
	{"filter a range", filterRange},
	{"list histories", listHistories},
	{"list a statement", listStatement},
	{"list entries", listEntries},
	{"query a tenant's index", queryOwnIndex},
	{"query a shared index", querySharedIndex},
	{"query encrypted documents", queryEncrypted},
	{"list a subject's records", listSubjectRecords},
	{"verify from the command line", verifyWithCommand},
	{"make evidence", makeEvidence},
	{"export to Parquet", exportParquet},
	{"first audit", auditFirst},
	{"first backup", backUp},

	{"pay and retry", payAndRetry},
	{"run a transaction", runTransaction},
	{"import a table", importTable},
	{"watch", watch},
	{"erase a person", erasePerson},
	{"write more", writeMore},
	{"evict again", evictSegments},
	{"read after the erasure", readAfterErasure},
	{"get keys again", getKeys},
	{"query a tenant's index again", queryOwnIndex},
	{"incremental audit", auditIncrementally},
	{"make confirmed evidence", makeConfirmedEvidence},
	{"audit the archive", auditArchive},

	{"extend the Parquet export", exportParquet},
	{"export the history", exportHistory},
	{"second backup", backUp},
	{"restore", rehearseRestore},
	{"check the books", checkBooks},
	{"last audit", auditIncrementally},
}

// TestLargeLedger runs the jobs in order. They are not subtests, because none can run alone.
func TestLargeLedger(t *testing.T) {
	checkEntriesFlag(t)
	l := startLedger(t)
	for _, job := range jobs {
		began := time.Now()
		runJob(l, job.name, job.run)
		t.Logf("%7.1f s  %s", time.Since(began).Seconds(), job.name)
	}
	t.Logf("the last audit, after %d writes:\n%s", len(l.model.writes), l.auditor.report)
}

// runJob runs a job, and names it if it fails.
func runJob(l *ledger, name string, run func(*ledger)) {
	defer func() {
		if l.t.Failed() {
			l.t.Fatalf("the job %q failed", name)
		}
	}()
	run(l)
}
