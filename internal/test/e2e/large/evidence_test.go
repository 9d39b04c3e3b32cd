//go:build large

package large

import (
	"bytes"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/tlog"
)

// makeEvidence makes files that have the oldest entries of the ledger.
func makeEvidence(l *ledger) {
	const prefix = "shop/invoices/00000"
	oldest := l.model.writes.under(prefix)
	matches := ofOldestCustomer(l.model.writes.under("shop/invoices/").live())
	for _, r := range l.readers("shop") {
		r.wantEvidence(oldest.live(), "--prefix", prefix)
		r.wantEvidence(oldest, "--prefix", prefix, "--history")
		r.wantEvidence(matches, "--index", "by-customer", "--eq", oldestCustomer)
	}

	// The statement of a period stays within a file's limit at any size.
	hot := l.model.writes.ofKey(hotAccount)
	end := hot[1000].time()
	period := hot.where(func(w *write) bool { return w.time().Before(end) })
	l.reader("bank").wantEvidence(period, "--prefix", hotAccount, "--history", "--to-time", end.UTC().Format(time.RFC3339Nano))
}

// wantEvidence makes an evidence file, verifies it without a server, and compares its records.
func (r *reader) wantEvidence(want versions, selection ...string) *client.EvidenceFile {
	l := r.ledger
	what := r.describe("evidence " + strings.Join(selection, " "))
	if slices.Contains(selection, "--prefix") {
		// The jobs select a few keys by the start of their number.
		selection = append(selection, "--partial-prefix")
	}
	r.scribe(slices.Concat([]string{"evidence", "-o", "evidence.html"}, selection)...)
	l.scribe("", "verify", "--proof", "evidence.html", "--verifier-key", "ledger.key")
	file, err := client.CheckEvidence(l.read("evidence.html"), l.verifiers()...)
	l.check(what, err)
	var rows []row
	for _, record := range file.Records {
		rows = append(rows, row{Seq: record.Seq, Micros: record.Time, Key: string(record.Key), Writer: record.Principal,
			IsDelete: record.Op == tlog.OpDelete, IsErased: record.Erased, Value: string(record.Value)})
	}
	l.wantRows(what, slices.Values(rows), want)
	return file
}

// makeConfirmedEvidence makes a file that carries the confirmation of an auditor who follows the ledger.
func makeConfirmedEvidence(l *ledger) {
	var report bytes.Buffer
	follower := l.command(unlimited, "audit", "--verifier-key", "ledger.key", "--state", "ledger.audit", "--cosign", "auditor.private", "--follow", "1s")
	follower.Stdout = &report
	follower.Stderr = &report
	l.start(follower)

	matches := ofOldestCustomer(l.model.writes.under("shop/invoices/").live())
	file := l.reader("shop").wantEvidence(matches, "--index", "by-customer", "--eq", oldestCustomer, "--auditor", "auditor.key")
	l.check("stop the auditor", follower.Process.Signal(os.Interrupt))
	err := follower.Wait()
	if err != nil {
		l.t.Fatalf("scribe audit --follow: %v\n%s", err, &report)
	}

	l.scribe("", "verify", "--proof", "evidence.html", "--verifier-key", "ledger.key", "--auditor", "auditor.key")
	audited, err := file.ConfirmedBy(l.auditor.key)
	l.check("check the file's confirmation", err)
	if !audited.Entries || !audited.Complete {
		l.t.Fatalf("the auditor's confirmation of the file is %+v", audited)
	}
}
