package nodeapi

import (
	"fmt"
	"time"
)

// KeyReplacement says how the key that signs the ledger's checkpoints gives way to a new one.
type KeyReplacement struct {
	KeepOld time.Duration // how long those before go on beside it
	Lost    bool          // nobody has them any more, so they neither sign the change nor go on
	// Key is the public part of the new key, whose private one this node was given. Empty: the node makes a new one.
	Key string
	// Replaces is the newest key that whoever asks knows of: with another one nothing is changed, so the request can be repeated. Empty: any.
	Replaces string
}

// ReplacedKey is what came of it.
type ReplacedKey struct {
	Key           string    // the new public key
	Seq           uint64    // of the entry that says so
	PreviousUntil time.Time // when those before cease to sign
}

// KeyElsewhereError says that a change of the ledger's key is not for this member, which lacks the private one. Nothing was changed.
type KeyElsewhereError struct {
	NodeID   uint64 // a member that has it; 0 when none shows it
	HTTPAddr string // of that member, as far as it is known
	Lost     bool   // the key was said to be lost, and is not
}

func (e *KeyElsewhereError) Error() string {
	switch {
	case e.NodeID == 0:
		return "no member within reach has the ledger's private key: start one that has, or say that all copies are lost"
	case e.Lost:
		return fmt.Sprintf("the ledger's private key is not lost: node %d at %s has it; replace it there", e.NodeID, e.HTTPAddr)
	}
	return fmt.Sprintf("this node does not have the ledger's private key; ask node %d at %s, which has it", e.NodeID, e.HTTPAddr)
}
