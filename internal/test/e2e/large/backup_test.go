//go:build large

package large

// backUp updates the backup, and checks it as the nightly job does.
func backUp(l *ledger) {
	l.scribe("admin", "backup", l.Backup)
	l.scribe("", "fsck", "--bucket", l.Backup)
}

// rehearseRestore audits the backup, restores it as a separate ledger, and repeats jobs there. The
// backup was begun before the erasure, so it once had the erased person's keys.
func rehearseRestore(l *ledger) {
	report := l.scribe("", "audit", "--bucket", l.Backup, "--verifier-key", "ledger.key")
	l.wantText("the audit of the backup", report, "\nresult      all holds\n")

	restored := l.restoreRehearsal()
	exportHistory(restored)
	getKeys(restored)
	queryOwnIndex(restored)
	readAfterErasure(restored)
	restored.nodes[0].Kill()
}

// restoreRehearsal starts one node from the backup, with stores of its own.
func (l *ledger) restoreRehearsal() *ledger {
	restored := newLedger(l.t, l.Rehearsal(), l.model)
	o := restored.NodeOptions(1)
	o.Dir = restored.path("data")
	restored.scribe("", "restore", l.Backup, o.Dir)
	restored.launch(1, o)
	restored.connect()
	restored.scribe("admin", "disaster", "done", "erasures")
	restored.scribe("admin", "disaster", "done", "access")
	return restored
}
