package ownership

import "time"

// This file decides whether a member may change a store. It performs no I/O: check.go gathers the
// facts and carries out the verdict. permission.go says how long a verdict stays valid, also while
// the store is unreachable, and which objects even the owner must not delete.
//
// The rules have to tell these clusters apart. All of them have the same ledger ID:
//
//   - The owner has the record's cluster ID and knows its session. It remains the owner through
//     elections and the restarts of single members, because the members share their sessions.
//   - The owner after a restart of all members has the cluster ID, but has forgotten the session.
//   - A copy of the owner's disks looks like the restarted owner, except for its host name or path.
//   - A restore from the archive or a backup, a recovery and a failover each get a new cluster ID.
//
// A rehearsal is a copy or a restore that starts while the owner runs. It sees the owner renew the
// record, and is a reader from then on. One that starts while the owner is down cannot be told from
// a real disaster recovery, so it takes the store over, but keeps the former owner's objects.

// facts is the input of decide: what one member knows after it has read the store's owner record.
type facts struct {
	role   Role
	record recordState

	// hasHeldStore indicates that this process has seen its cluster own the store, and that no
	// record has made it wait or rejected it since.
	hasHeldStore bool

	// The fields from here to sessionWait describe a valid record.

	isOtherUse     bool // for example, an archive's keeper has found a key store's record
	isOtherLedger  bool
	isBackup       bool // scribe backup writes to the store
	isSameCluster  bool // the record has this member's cluster ID, which a copy has too
	isSessionKnown bool // a member that ran beside this process drew the record's session
	isRenewalDue   bool // this member leads, and has not written the record for a period

	// The data directory has a mark, a file in which it remembers what it has seen of the store.
	isMarkUnreadable bool
	// isReader indicates that this data directory has seen another owner renew the record, or that
	// its mark is corrupt. That lasts through restarts, until this cluster becomes the owner.
	isReader bool
	// sessionWait is the time since the first verdict awaitSession, or 0.
	sessionWait time.Duration

	// The remaining facts cost I/O, so they are zero until a verdict asks for them.

	rival    *rival
	history  historyState
	contents contentsState
}

// recordState is the result of reading the owner record.
type recordState uint8

const (
	recordValid recordState = iota
	recordMissing
	recordCorrupt
)

// A rival is the cluster in a record that does not belong to this member's running cluster.
type rival struct {
	// isVoid indicates that members which this cluster had removed created the rival by a failover.
	isVoid bool
	// tookOverFromUs indicates that the record names this cluster as the previous owner.
	tookOverFromUs bool
	// isReplacedByUs indicates that a failover made this cluster the rival's successor.
	isReplacedByUs bool
	// hasUsAsMember indicates that the record lists this member, or has no list of members.
	hasUsAsMember bool
	// isSessionInMark indicates that this data directory last ran under the record's session, and
	// has not been moved or copied since.
	isSessionInMark bool
	// isAtSamePlace indicates that this member has the host name and path at which its directory
	// last ran as a part of the owner, or, without a mark, those of the record's writer.
	isAtSamePlace bool

	// isLeaseExpired indicates that this member has seen the record unchanged for the whole lease,
	// or that the rival ended its lease with a clean stop of all its members.
	isLeaseExpired bool
	// wasLeaseInterrupted indicates that a request to the store has failed while the lease ran.
	wasLeaseInterrupted bool
}

// historyState compares this member's ledger with the size and root in the record.
type historyState uint8

const (
	historyUnknown    historyState = iota
	historyContained               // this ledger has every entry that the record's writer had
	historyShorter                 // this ledger has fewer entries
	historyDiverged                // this ledger has other entries
	historyUnreadable              // this ledger's root could not be computed
)

// contentsState indicates whether a store's objects admit this cluster (Options.Admit).
//
// An archive admits a cluster of its ledger if nothing is published, or if the last publisher is
// this cluster, one that this cluster replaced by a recovery or a failover, or a void one. It also
// admits a cluster that was restored from the publication that is still the newest. Except after a
// failover, the cluster's ledger must contain every published entry. A restore from an older
// backup is therefore rejected.
//
// A key store admits a cluster if it is empty, or has the keyring that the ledger has recorded. It
// also admits a restored ledger that has recorded none.
type contentsState uint8

const (
	contentsUnknown    contentsState = iota
	contentsOurs                     // admitted, and no other cluster is known to have written them
	contentsInherited                // admitted, but a former owner may have written them
	contentsUnprepared               // the archive does not name a ledger yet
	contentsRejected                 // not admitted, or the archive could not be examined
	contentsBadKeyring               // the key store's keyring could not be read or verified
	contentsLocked                   // that keyring cannot be verified until the master key arrives
)

// A verdict is the output of decide.
type verdict string

// These verdicts ask for a missing fact, after which decide is called again.
const (
	needRival    verdict = "need rival"
	needHistory  verdict = "need history"
	needContents verdict = "need contents"
)

// These verdicts let the member change the store. Those that write the record do so only if the
// conditional write succeeds.
const (
	permit          verdict = "permit"             // writes nothing
	renewLease      verdict = "renew lease"        // writes the record again
	repairRecord    verdict = "repair record"      // writes the record that this cluster last held
	resume          verdict = "resume"             // puts this member's session into the record
	takeOver        verdict = "take over"          // starts no new FormerRetention
	takeOverAndKeep verdict = "take over and keep" // keeps existing objects for FormerRetention
)

// These verdicts forbid changes for now. A later check decides without an operator.
const (
	wait         verdict = "wait"
	awaitSession verdict = "await session" // starts facts.sessionWait
	restartLease verdict = "restart lease" // counts the rival's lease again once writes work
)

// These verdicts forbid changes until their cause is removed. The cluster still reads the store. An
// operator can overrule most of them with scribe store take (Keeper.Take).
const (
	rejectCorruptRecord     verdict = "reject: corrupt record"
	rejectOtherUse          verdict = "reject: other use"
	rejectOtherLedger       verdict = "reject: other ledger"
	rejectBackup            verdict = "reject: backup location"
	rejectUnreadableMark    verdict = "reject: unreadable mark"
	rejectTakenFromUs       verdict = "reject: taken from this cluster"
	rejectReader            verdict = "reject: has seen the owner running"
	rejectMissingEntries    verdict = "reject: lacks the owner's entries"
	rejectUnreadableHistory verdict = "reject: unreadable history"
	rejectContents          verdict = "reject: contents"
)

// reportOutage decides nothing. It counts as a failed request to the store (see permission.go).
const reportOutage verdict = "report outage"

// sessionTimeout is how long a follower waits for its cluster's session. Members send their
// sessions twice per MinPeriod.
const sessionTimeout = 2 * MinPeriod

// decide applies the rules of docs/reference/format/owner.md. The first rule that matches applies.
func decide(f facts) verdict {
	isOwner := f.isSameCluster && f.isSessionKnown
	switch {
	case f.record == recordMissing:
		return decideWithoutRecord(f)
	case f.record == recordCorrupt && f.role == Leading && f.hasHeldStore:
		// Only the running owner knows what the record said.
		return repairRecord
	case f.record == recordCorrupt:
		return rejectCorruptRecord
	case f.isOtherUse:
		return rejectOtherUse
	case f.isOtherLedger:
		return rejectOtherLedger
	case f.isBackup:
		// A backup has no lease, so nothing shows whether its owner is gone.
		return rejectBackup
	case isOwner && f.isRenewalDue:
		return renewLease
	case isOwner:
		// Ownership belongs to the cluster, so this holds for a member in any role.
		return permit
	case f.role == Isolated:
		// Without a leader, this member cannot tell its cluster's newest session from a copy's.
		return wait
	case f.role == Elected:
		return decideBeforeCommit(f)
	}
	return decideAgainstRival(f)
}

// decideBeforeCommit lets a cluster whose members have all restarted resume, although it cannot commit.
// Full disks need the store before they can append. Whatever this leader has applied is committed, so a
// history that suffices now will suffice later. Every other verdict might change with the next commit.
func decideBeforeCommit(f facts) verdict {
	if !f.isSameCluster {
		return wait
	}
	f.role = Leading
	switch v := decideAgainstRival(f); v {
	case needRival, needHistory, needContents, restartLease, resume:
		return v
	}
	return wait
}

// decideWithoutRecord handles a store that is new, that was last used by a version without owner
// records, or whose record was deleted.
func decideWithoutRecord(f facts) verdict {
	switch {
	case f.contents == contentsUnknown:
		return needContents
	case f.contents == contentsUnprepared:
		// The store has no owner yet, and the writes that prepare it must be possible.
		return permit
	case (f.contents == contentsBadKeyring || f.contents == contentsLocked) && f.hasHeldStore:
		// The record and the keyring have vanished together, as when a folder is unmounted.
		return reportOutage
	case !f.contents.isAdmitting():
		return rejectContents
	case f.role != Leading && f.contents == contentsInherited:
		// The leader must first record that the former owner's objects are kept.
		return wait
	case f.role != Leading:
		// Only the leader writes the record, and it would be admitted on the same terms.
		return permit
	case f.hasHeldStore:
		// The record was deleted. A new one would forget the objects that it kept.
		return repairRecord
	case f.contents == contentsInherited:
		return takeOverAndKeep
	}
	return takeOver
}

// decideAgainstRival handles a record of this ledger whose writer is another cluster, a copy of
// this one, or this one before all its members stopped.
func decideAgainstRival(f facts) verdict {
	mayReceiveSession := f.isSameCluster && f.role == Following && !f.isReader
	switch {
	case f.isMarkUnreadable:
		// The mark may say that this member is a reader.
		return rejectUnreadableMark
	case mayReceiveSession && f.sessionWait < sessionTimeout:
		// A member that has just started or joined would take its own leader for a rival.
		return awaitSession
	case f.rival == nil:
		return needRival
	}

	// Does this cluster have a claim to the store?
	hasReplacedAbsentRival := f.rival.isReplacedByUs && f.rival.isLeaseExpired
	switch {
	case f.rival.isVoid:
		// The rival's failover does not count, so the rival has no claim to the store.
	case !f.isSameCluster && f.rival.tookOverFromUs:
		// Taking it back without an operator would let two clusters delete each other's objects.
		return rejectTakenFromUs
	case f.isSuccessor():
		// A failover is meant to displace the rival, even if the rival still runs.
	case f.isReader && !hasReplacedAbsentRival:
		// Otherwise a rehearsal would take production's stores while production restarts. The
		// exception is a failover by removed members or by a copy, once the rival is down.
		return rejectReader
	case f.isSameCluster && f.history != historyContained:
		// A copy lacks what its original wrote after the copy was made.
		return decideByHistory(f)
	}
	switch {
	case f.contents == contentsUnknown:
		return needContents
	case f.contents == contentsLocked && f.isSameCluster:
		// The owner renews its lease during an outage of the key service. Otherwise it would look
		// absent, and a rehearsal would take its key store.
	case !f.contents.isAdmitting():
		return rejectContents
	}
	return decideTakeover(f)
}

// decideByHistory handles a record with this cluster's ID, when this member's ledger is not known
// to contain the recorded entries.
func decideByHistory(f facts) verdict {
	switch {
	case f.history == historyUnknown:
		return needHistory
	case f.history == historyUnreadable:
		return rejectUnreadableHistory
	case f.history == historyShorter && f.role != Leading:
		// A follower may still catch up. A leader has every committed entry.
		return wait
	}
	return rejectMissingEntries
}

// decideTakeover decides when and how a cluster that has a claim to the store acquires it.
func decideTakeover(f facts) verdict {
	mustOutwaitLease := !f.isSuccessor() && !f.rival.isVoid
	switch {
	case f.role != Leading:
		// Only the leader writes the record.
		return wait
	case mustOutwaitLease && !f.rival.isLeaseExpired:
		return wait
	case mustOutwaitLease && f.rival.wasLeaseInterrupted:
		// The rival may be running, and only have been unable to reach the store.
		return restartLease
	case f.isSameCluster && f.rival.isAtSamePlace:
		// The owner has restarted. An exact image of its machine looks the same.
		return resume
	case f.isSuccessor() && f.isSessionKnown:
		// This process ran in the rival, so it is no copy. The tier's sweep keeps the segments of
		// the members that the failover left behind until they return.
		return takeOver
	}
	// The rival may be only switched off, and still need its objects when it returns.
	return takeOverAndKeep
}

// isSuccessor reports whether this member belonged to the rival until a failover replaced the rival
// with this cluster. A failover by a removed member, or by a copy of a member, does not qualify.
// After a restart, only the mark shows that the member ran in the rival.
func (f facts) isSuccessor() bool {
	ranInRival := f.isSessionKnown || f.rival.isSessionInMark
	return f.rival.isReplacedByUs && f.rival.hasUsAsMember && ranInRival
}

// isAdmitting reports whether the store's contents let this cluster become the owner.
func (c contentsState) isAdmitting() bool {
	return c == contentsOurs || c == contentsInherited || c == contentsUnprepared
}
