package tier

const (
	// privateProblem is the status message for Options.Private.
	privateProblem = "this node's own folder is no store for a ledger of several members, so it is read-only and " +
		"nothing is uploaded, published or evicted; configure a shared store: tier.backend, tier.dir or tier.s3"
	// backupProblem is the status message for Options.Backup.
	backupProblem = "the ledger was restored from this store, which is therefore read-only: nothing is " +
		"uploaded, published or evicted; to write to it or to a copy, set tier.dir or tier.s3.bucket"
)

// readOnlyReason returns why the store is read-only, or "" if it is writable.
func (t *Daemon) readOnlyReason() string {
	switch {
	case t.opts.Backup:
		return backupProblem
	case t.opts.Private && len(t.host.Status().Members.Members) > 1:
		return privateProblem
	}
	return ""
}

// updateReadOnly stops writes when the store becomes read-only and resumes them when it becomes
// writable. A backup is read-only. A directory that other members cannot reach is also read-only,
// because segments uploaded there would be lost with this node, and each member would hold a
// different part of the archive. The caller must hold mu.
func (t *Daemon) updateReadOnly() {
	o, why := &t.access, t.readOnlyReason()
	switch {
	case why != "" && !o.readOnly:
		*o = storeAccess{report: o.report, problem: why, readOnly: true}
		t.uploads.cancelAll()
		t.host.Logger.Warn("cold tier is read-only", "store", t.opts.Store.Name(), "problem", why)
	case why == "" && o.readOnly:
		*o = storeAccess{}
		t.host.Logger.Info("cold tier is writable again; no other members remain", "store", t.opts.Store.Name())
	}
	if o.readOnly {
		t.requests.endAll(why)
	}
}
