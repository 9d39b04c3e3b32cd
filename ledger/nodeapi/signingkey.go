package nodeapi

import (
	"fmt"
	"time"
)

// KeyReplacement describes a rotation of the ledger's signing key.
type KeyReplacement struct {
	KeepOld time.Duration // how long the previous keys keep signing
	Lost    bool          // the previous keys are lost, so they sign neither the change nor checkpoints
	// Key is the verifier key of a private key that is configured on this node. If empty, the node
	// generates a key.
	Key string
	// Replaces, if set, must be the ledger's newest verifier key, or nothing changes. This makes
	// the request safe to retry.
	Replaces string
}

// ReplacedKey is the result of a key rotation.
type ReplacedKey struct {
	Key           string    // the new verifier key
	Seq           uint64    // sequence number of the key change entry
	PreviousUntil time.Time // when the previous keys expire
}

// A KeyElsewhereError reports that this member cannot rotate the signing key. Either the member
// lacks the private key, or the key was declared lost but another member still has it. Nothing was
// changed.
type KeyElsewhereError struct {
	NodeID   uint64 // a member that holds the key, or 0 if none responded
	HTTPAddr string // that member's address, if known
	Lost     bool   // the request declared the key lost
}

func (e *KeyElsewhereError) Error() string {
	switch {
	case e.NodeID == 0:
		return "no reachable member has the ledger's private key: start a member that has it, or declare all copies lost"
	case e.Lost:
		return fmt.Sprintf("the ledger's private key is not lost: node %d at %s has it; replace the key on that node", e.NodeID, e.HTTPAddr)
	}
	return fmt.Sprintf("this node does not have the ledger's private key; send the request to node %d at %s, which has it", e.NodeID, e.HTTPAddr)
}
