// Package catchup transfers snapshots and segments between members. A member that has fallen behind
// its peers' logs, or has lost its state, fetches a snapshot: another member's manifest and the
// segments that it lacks. A member with a corrupt segment fetches only that segment and keeps
// serving meanwhile.
//
//	on the fetching member
//	    SetGoal or Repair → FetchStep: fetch the manifest → examine local files
//	    → fetch and verify missing segments, from several members
//	    → Options.Staged → HandOver → Claim → Install
//	on the serving members
//	    Receive → ServeStep: send chunks of the manifest and segments
//
// Received data survives a restart. A segment is used only after its Merkle root has been verified
// against the manifest (see ledger.Staging). Segments that have an object may be downloaded from
// the object store instead (object.go). A snapshot crosses the link between two regions only once:
// peers in the same region copy it from the fetching member as it arrives (region.go, share.go).
//
// # Concurrency
//
// The package starts no goroutines. One goroutine calls FetchStep and FetchWait, and another calls
// ServeStep and ServeWait. The Raft loop calls HandOver and Claim, and the apply loop calls
// Install. The other methods are safe for concurrent use. The two step methods block only on the
// disk and the object store, and must not be called after Close.
//
// Each process of a member must use a different Options.FirstRequest, or responses to an earlier
// process could match the requests of a later one.
package catchup
