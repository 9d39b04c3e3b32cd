package nodeapi

import "time"

// SigningStatus is a node's view of checkpoint signing.
type SigningStatus struct {
	Origin   string    // checkpoint origin; empty until the ledger has a key
	Keys     []string  // active verifier keys
	HasKey   bool      // this node holds a signing key; otherwise other members sign
	Entries  uint64    // entries on this node
	Signed   uint64    // entries covered by the newest signed checkpoint
	SignedAt time.Time // when this node learned of that checkpoint, or zero
	Shown    uint64    // entries covered by the published checkpoint, which may await witnesses
	Problem  string    // why signing is stalled, if it is
	Holders  KeyHolders

	Witnesses []WitnessStatus // in policy order
	Warning   string          // a witness problem that needs operator action, if any
}

// WitnessStatus is a node's view of a witness. Only the node that requests cosignatures reports
// problems.
type WitnessStatus struct {
	Name       string
	Cosigned   uint64    // size of the newest checkpoint it is known to have cosigned
	CosignedAt time.Time // zero if this node has not contacted it
	Problem    string    // why it is not cosigning, if it is not
}

// KeyHolders describes how many voters hold the ledger's newest signing key. It is zero if that is
// unknown: without a key or a leader.
type KeyHolders struct {
	Voters  int    // running voters that hold the key
	Quorum  int    // voters in a quorum
	Problem string // set once Voters has been below Quorum for a few seconds
}
