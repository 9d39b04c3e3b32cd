//go:build large

package large

import (
	"fmt"

	"github.com/scribe-ledger/scribe/client"
)

// leaver is the person whom the clinic erases. The shop has a subject of the same name, which stays.
const leaver = 7

func listSubjectRecords(l *ledger) {
	name := personName(leaver)
	for _, tenant := range []string{"clinic", "shop"} {
		l.reader(tenant).wantPrinted(l.model.writes.ofSubject(tenant, name), "subject", "records", name)
		l.reader("admin").wantPrinted(l.model.writes.ofSubject(tenant, name), "subject", "records", name, "--tenant", tenant)
	}
}

func erasePerson(l *ledger) {
	l.scribe("clinic", "erase", personName(leaver), "--yes", "-o", "receipt.json")
	l.scribe("", "verify", "--proof", "receipt.json", "--verifier-key", "ledger.key")
	for _, w := range l.model.writes.ofSubject("clinic", personName(leaver)) {
		w.isErased = true
	}
}

// readAfterErasure checks that each kind of read shows the erased values as erased, also as of a time
// before the erasure, and that the values of other subjects remain.
func readAfterErasure(l *ledger) {
	oldest := l.model.writes.ofSubject("clinic", personName(leaver))[0]
	if !oldest.isErased {
		l.t.Fatal("this job must follow erasePerson")
	}
	prefix := oldest.key[:len("clinic/visits/")+2]
	neighbors := l.model.writes.under(prefix)
	keys := []string{oldest.key, l.model.writes.ofSubject("clinic", personName(leaver+1))[0].key}
	visits := l.model.writes.under("clinic/visits/")
	for _, r := range l.readers("clinic") {
		r.wantValues("after the erasure", keys, client.Selector{}, visits)
		r.wantValues("as of a seq before the erasure", keys, client.AsOfSeq(oldest.seq), visits.asOfSeq(oldest.seq))
		r.wantRange("after the erasure", client.RangeOptions{Prefix: prefix}, neighbors.live())
		r.wantEntries("history after the erasure", r.History(l.ctx, oldest.key, client.HistoryOptions{Values: true}), versions{oldest})
		r.wantEvidence(neighbors.live(), "--prefix", prefix)
	}
	namesake := fmt.Sprint("shop/people/", leaver)
	l.reader("shop").wantValues("after the clinic's erasure", []string{namesake}, client.Selector{}, l.model.writes.ofKey(namesake))
	queryEncrypted(l)
	listSubjectRecords(l)
}
