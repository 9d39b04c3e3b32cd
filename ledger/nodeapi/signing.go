package nodeapi

import "time"

// SigningStatus says how a node sees the ledger's signatures.
type SigningStatus struct {
	Origin   string    // of the checkpoints; empty while the ledger has no key
	Keys     []string  // public keys that sign now
	HasKey   bool      // this node has a private key of the ledger; else others sign
	Entries  uint64    // that this node has
	Signed   uint64    // entries that the newest signed checkpoint covers
	SignedAt time.Time // when this node learned of it; zero when it knows of none
	Shown    uint64    // entries that the published one covers: fewer while witnesses have yet to sign
	Problem  string    // why nothing is signed now; empty when all is well

	Witnesses []WitnessStatus // those of the policy, in its order
	Warning   string          // what of them an operator has to look into, since it does not end by itself; empty for nothing
}

// WitnessStatus says how a node sees a witness. Only the one that asks for cosignatures knows of problems.
type WitnessStatus struct {
	Name       string
	Cosigned   uint64    // entries of the newest checkpoint that it has cosigned, as far as this node knows
	CosignedAt time.Time // zero when this node has not asked it
	Problem    string    // why it does not cosign now; empty when it does
}
