// Package catchup copies state and segments between members. A member that lags beyond the others' logs, or has lost its own
// state, fetches a snapshot: the manifest of another member, and the segments that it does not have itself. A member with a
// damaged segment fetches that segment alone, and goes on meanwhile.
//
//	on the member that fetches
//	    SetGoal or Repair → FetchStep: the manifest → search of own files → missing segments, from several members → verified
//	    → Options.Staged → HandOver → Claim → Install
//	on the members that serve
//	    Receive → ServeStep: pieces of the manifest and of the segments
//
// What has arrived survives a restart. A segment is used only once its Merkle root proves to be that of the manifest
// (ledger.Staging). Segments that have an object may come from the object store instead (object.go). A snapshot crosses the
// line between two regions once: neighbours copy it from the member that fetches it, as it arrives (region.go, share.go).
//
// # Goroutines
//
// The package starts none. One goroutine calls FetchStep and FetchWait, another one ServeStep and ServeWait. The raft loop calls
// HandOver and Claim, and the apply loop Install. Any goroutine may call the other functions. The two steps wait for the disk and
// the object store, and for nothing else.
//
// # What the caller must not do
//
//   - Call a step after Close.
//   - Use one Options.FirstRequest for two processes of a member: answers to the first would count in the second.
package catchup
