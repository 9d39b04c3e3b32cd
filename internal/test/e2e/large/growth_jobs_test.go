//go:build large

package large

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/client"
)

const historyPage = 100

func listRegularsRecords(g *growthLedger, r *reader) {
	args := []string{"subject", "records", regular}
	if !r.isTenant() {
		args = append(args, "--tenant", "shop")
	}
	r.wantPrinted(g.model.writes.ofSubject("shop", regular), args...)
}

func listOldestPage(g *growthLedger, r *reader) {
	r.wantHistoryPage(g.model.writes.ofKey(longHistory), "--reverse")
}

// listPastPage lists a page of the middle third of the history, so the versions before, in and after
// the period all grow.
func listPastPage(g *growthLedger, r *reader) {
	all := g.model.writes.ofKey(longHistory)
	from := all[len(all)/3].time()
	to := all[2*len(all)/3].time()
	period := all.where(func(w *write) bool { return !w.time().Before(from) && w.time().Before(to) })
	r.wantHistoryPage(period.reversed(), "--from-time", from.Format(time.RFC3339Nano), "--to-time", to.Format(time.RFC3339Nano))
}

// wantHistoryPage checks the first page of the long history, of which flags select the versions in want.
func (r *reader) wantHistoryPage(want versions, flags ...string) {
	args := []string{"history", longHistory, "--values", "--limit", fmt.Sprint(historyPage)}
	r.wantPrinted(want[:historyPage], append(args, flags...)...)
}

// watchDuringForeignErasure follows the shop while the clinic erases a person. A write after the
// erasure shows that the watch has passed it.
func watchDuringForeignErasure(g *growthLedger, r *reader) {
	ctx, cancel := context.WithTimeout(g.ctx, patience)
	defer cancel()
	first := g.model.writes.last()
	o := client.WatchOptions{Prefix: "shop/", From: &first.seq, Erased: func(e client.Erasure) error {
		return fmt.Errorf("the shop is told of the clinic's erasure: %+v", e)
	}}
	for e, err := range r.Watch(ctx, o) {
		g.check("watch", err)
		g.wantRow("watch", entryRow(e), g.model.writes.last())
		if e.Seq != first.seq {
			return
		}
		_, err = g.writers["clinic"].Erase(ctx, client.Subject{Name: patient})
		g.check("erase the patient", err)
		g.putEvents(customerEvent, 1)
	}
	g.t.Fatal("the watch ends before it has passed the erasure")
}

func eraseRegular(g *growthLedger, r *reader)   { g.erase(r, regular) }
func eraseHeavyUser(g *growthLedger, r *reader) { g.erase(r, heavyUser) }

// erase erases a person, and checks that the report names exactly the address without a subject.
func (g *growthLedger) erase(r *reader, person string) {
	var report struct {
		SubjectID          string `json:"subject_id"`
		Verified, Complete bool
		Plaintext          struct {
			Count    int
			Complete bool
			Examples []client.PlaintextVersion
		}
	}
	out := g.scribe(r.key, "erase", person, "--yes", "--accept-plaintext", "--json", "--verifier-key", "ledger.key")
	g.check("decode the erasure's report", json.Unmarshal([]byte(out), &report))
	g.erased = append(g.erased, report.SubjectID)
	if !report.Verified || !report.Complete {
		g.t.Errorf("the erasure of %s is unverified or incomplete: %s", person, out)
	}
	left := report.Plaintext
	want := g.model.writes.ofKey(addressKey(person))[0]
	hasFoundOne := left.Complete && left.Count == 1 && len(left.Examples) == 1
	if !hasFoundOne || left.Examples[0].Seq != want.seq {
		g.t.Errorf("the erasure of %s reports the plaintext %+v, want only %v", person, left, want.row())
	}
}

// listErasedSubjects checks that the shop sees its own erasures, and not that of the clinic.
func listErasedSubjects(g *growthLedger, r *reader) {
	var got []string
	out := g.scribe(r.key, "subject", "list", "--json")
	for s := range decodeLines[client.SubjectStatus](g.ledger, "subject list", strings.NewReader(out)) {
		got = append(got, s.ID)
	}
	slices.Sort(got)
	slices.Sort(g.erased)
	if len(got) == 0 || !slices.Equal(got, g.erased) {
		g.t.Errorf("the shop lists the subjects %v, want %v", got, g.erased)
	}
}
