package tier

import "time"

// This file decides whether this node may delete from the archive. It performs no I/O: sweep.go
// gathers the facts, and objstore.Sweep lists and deletes the objects.
//
// A segment's object is swept only if all of these hold:
//
//  1. This node may sweep (canSweep), which only a leader does.
//  2. Before the page that lists the object, a fresh check succeeds (checkedStore). The owner
//     record permits changes (ownership.Keeper.Check, with the rules of ownership/decide.go).
//     `latest` names this cluster or none, this ledger contains the published entries, and nothing
//     was published since this leader last looked. An unreachable store fails the check, so no page
//     starts.
//  3. The object is older than Options.DeleteAfter (one hour by default) by the store's clock. If a
//     compaction replaced it, the replacement must be that old too, and this leader must have known
//     of it for that long, so a new leader waits again (objstore.Sweep).
//  4. Neither the ledger nor the archive needs the object (isObjectNeeded).
//  5. No member and no former owner may need it (isObjectHeld).
//  6. The cluster still owns the store at the deletion itself. guardedStore asks
//     ownership.Keeper.CheckRecent before every change (see ownership/permission.go).
//
// On conditions 1, 2 and 6, the sweep also deletes scratch objects, abandoned uploads and
// superseded manifests with their partial tiles, after Options.DeleteAfter. It keeps a former
// owner's manifests for ownership.FormerRetention.
//
// These are the only other deletions that a node makes in an archive:
//
//   - The scrubber and the uploader delete a corrupt object in order to upload it again from an
//     intact file. Only condition 6 applies, so a follower's scrubber can do so too, and so can a
//     cluster that keeps a former owner's objects. A node that is fenced (fence.go), or whose store
//     is a backup, does not.
//   - The leader deletes the digest lists of segments that are no longer recorded, on conditions 1,
//     2 and 6, except a former owner's (digests.go).
//   - The scrubber replaces a corrupt digest list under the same rules as a corrupt object. It
//     deletes the list first only if the store cannot return its ETag (scrubdigests.go).
//   - Every member's preflight deletes its own scratch objects, and so does the scrubber's trial
//     upload. The preflight does not run on a read-only store or on another cluster's archive.
//   - scribe store take --discard-former makes the cluster the owner, and then deletes the
//     publications that contradict its ledger (CompleteHandover). It runs on any member.
//   - The member that writes the owner record deletes that record's old versions.
//   - The leader of a restored cluster that has taken over its backup deletes the backup's subject
//     keys, after ownership.Keeper.CheckDelete (package keystore).
//
// A private store (Options.Private) has no owner record, so the checks of that record always pass.
// An archive reader (archive.read_only, package readonly) has no Daemon and no ownership.Keeper,
// and deletes nothing. No node deletes from a backup location: only the command scribe backup does.

// sweeperFacts describes a node that considers a sweep.
type sweeperFacts struct {
	// isStoreUsable indicates that the store has passed the preflight and an ownership check, and
	// that no later check has found another owner or history, or had to wait for a decision. It is
	// never set for the two kinds of read-only store. One is a private store of a ledger with
	// several members. The other is a store from which the ledger was restored, and which the
	// operator has not configured as the tier. Options.Backup marks such a store.
	isStoreUsable bool
	// isLeader indicates that the node leads, and has applied an entry of its own term.
	isLeader bool
	// knowsPublication indicates that the node has read or written the newest publication in this
	// term.
	knowsPublication bool
}

// canSweep reports whether a node may sweep. Only the leader is sure to know every recorded object,
// and only with the newest publication does it know what the archive references.
func canSweep(f sweeperFacts) bool {
	return f.isStoreUsable && f.isLeader && f.knowsPublication
}

// objectFacts relates a segment's object to the ledger and to the newest publication.
type objectFacts struct {
	isPublished bool // the publication references the object
	isUploading bool // this node is uploading the object's segment, or waits for the upload's record

	// isInRecordedSegment indicates that one segment in the ledger has all of the object's entries.
	// That is the object's own segment, or the output of a compaction that has absorbed it.
	isInRecordedSegment bool
	isRecorded          bool // the ledger records this object for that segment
	// isReplacementPublished indicates that the ledger records an object for that segment, and that
	// the publication references it.
	isReplacementPublished bool

	// The remaining fields matter only if no segment has all of the object's entries.

	endsAfterPublication bool // the object has entries that are not published
	crossesRecorded      bool // its entries start or end inside a recorded segment
}

// isObjectNeeded reports whether the ledger or the archive needs an object, or may come to need it.
func isObjectNeeded(f objectFacts) bool {
	switch {
	case f.isPublished, f.isUploading:
		return true
	case f.isInRecordedSegment && f.isRecorded:
		return true
	case f.isInRecordedSegment:
		// Until the segment has a published object, this one may be an upload that is not recorded
		// yet, or a compaction's input that members still read.
		return !f.isReplacementPublished
	case f.endsAfterPublication:
		// The ledger may still record a segment with these entries. The object may also be the only
		// copy of a segment that a former owner has swept (absorbed.go).
		return true
	}
	// Compaction only removes boundaries, so an object that crosses one is never this ledger's. It
	// belongs to another cluster that was restored from an earlier state. Any other object may be
	// the output of a compaction that is not recorded yet.
	return !f.crossesRecorded
}

// holdFacts describes who may still read an object that is not needed.
type holdFacts struct {
	// hasLaggingMember indicates that a member's log lacks the record of the object's replacement,
	// because the member is down or behind, or that it cannot switch to the replacement (holdFor).
	hasLaggingMember bool
	// sinceLagging is the time since a sweep last found such a member. It is very long if none did.
	sinceLagging time.Duration
	// hasLostMember indicates that a failover has left a member behind, and no member with its ID
	// has joined since.
	hasLostMember bool
	// isFormerOwners indicates that the object predates a takeover that keeps the former owner's
	// objects, or that the last ownership check did not permit changes (ownership.Keeper.Keeps).
	isFormerOwners bool
}

// isObjectHeld reports whether an object that is not needed must be kept for now. The sweep also
// holds every object while the leader does not know its members for certain.
func isObjectHeld(f holdFacts, deleteAfter time.Duration) bool {
	switch {
	case f.hasLaggingMember:
		// If that member continued the ledger after a failover, it would have no other copy.
		return true
	case f.hasLostMember:
		// The leader does not know that member's history, so the member may need any object.
		return true
	case f.isFormerOwners:
		// The former owner may be only switched off or cut off.
		return true
	}
	// A member that has just caught up needs time to switch to the replacement.
	return f.sinceLagging < deleteAfter
}
