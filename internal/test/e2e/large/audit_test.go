//go:build large

package large

import (
	"bytes"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
)

// An auditor is what the jobs know about the cosigning audit with the state file ledger.audit.
type auditor struct {
	key     string // public
	audited int    // entries, as of the last pass
	checked int    // kept answers, in all passes
	report  string // of the last pass
}

func auditFirst(l *ledger) {
	l.auditor.key = strings.TrimSpace(l.scribe("", "audit", "keygen", "acme", "--to", "auditor.private"))
	l.save("auditor.key", l.auditor.key)
	auditIncrementally(l)
}

// auditIncrementally audits what was written and answered since the last pass. The audit must read no
// older entry, check every kept answer once, find that all holds, and publish a confirmation.
func auditIncrementally(l *ledger) {
	a := &l.auditor
	// A seal or a compaction can append an entry during a pass, which leaves that entry to the next.
	for range 5 {
		a.report = l.scribe(unlimited, "audit", "--verifier-key", "ledger.key", "--state", "ledger.audit",
			"--cosign", "auditor.private", "--answers", "answers")
		size := reportedCount(a.report, "checkpoint")
		if reportedCount(a.report, "read") > size-a.audited {
			l.t.Fatalf("the audit has read some of the %d audited entries again:\n%s", a.audited, a.report)
		}
		a.audited = size
		a.checked += reportedCount(a.report, "answers")
		if !strings.Contains(a.report, "\nnot audited ") {
			break
		}
	}
	l.wantAllHolds(a.report, a.checked)
	l.wantText("the audit", a.report, "\nconfirmed   by "+a.key+"\n")
}

// auditArchive audits the ledger and all kept answers from the bucket alone.
func auditArchive(l *ledger) {
	l.scribe("admin", "seal")
	l.scribe("admin", "tier")
	report := l.scribe("", "audit", "--bucket", l.Archive(), "--verifier-key", "ledger.key", "--state", "archive.audit", "--answers", "answers")
	l.wantAllHolds(report, reportedCount(report, "answers"))
}

// wantAllHolds checks that an audit has covered every write, and as many answers as the tenants have kept.
func (l *ledger) wantAllHolds(report string, checkedAnswers int) {
	l.t.Helper()
	l.wantText("the audit", report, "\nresult      all holds\n")
	newest := l.model.writes.last().seq
	if uint64(reportedCount(report, "checkpoint")) <= newest {
		l.t.Fatalf("the audit does not cover entry %d:\n%s", newest, report)
	}
	kept := l.countKeptAnswers()
	if checkedAnswers != kept {
		l.t.Fatalf("the audit has checked %d of %d kept answers:\n%s", checkedAnswers, kept, report)
	}
}

// countKeptAnswers returns the number of lines in the answer logs. Every tenant must have kept some.
func (l *ledger) countKeptAnswers() (count int) {
	for _, tenant := range tenants {
		lines := bytes.Count(l.read(filepath.Join("answers", tenant+".log")), []byte("\n"))
		if lines == 0 {
			l.t.Fatalf("%s has kept no answer", tenant)
		}
		count += lines
	}
	return count
}

// reportedCount returns the number that follows a label in an audit's report, or 0 without that line.
func reportedCount(report, label string) int {
	match := regexp.MustCompile(`(?m)^` + label + ` +(\d+) `).FindStringSubmatch(report)
	if match == nil {
		return 0
	}
	count, _ := strconv.Atoi(match[1]) // it consists of digits
	return count
}
