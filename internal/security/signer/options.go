package signer

import (
	"context"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/sign"
)

// Options configures a Daemon. The zero value describes a node that has no key and generates none.
type Options struct {
	// Keys are this node's private keys. If none is a key of the ledger, the node asks other
	// members to sign.
	Keys []*sign.Key
	// Store durably adds a private key to the existing ones. It is called before the key is used or
	// proposed. If Store is nil, the node neither generates keys nor accepts them from peers.
	Store func(*sign.Key) error
	// Files are the files from which Keys were read, and to which Store adds. The daemon keeps them in
	// their configured form. If Files is nil, no key is wrapped.
	Files *KeyFiles
	// Sources records where the stored keys came from. If it is nil, the node requests no keys and
	// sends none without TLS.
	Sources *Sources
	// Plaintext indicates that the node has neither TLS nor a secret for its connections to other
	// members. It then sends generated keys encrypted to the receiver. Otherwise it sends keys only
	// to authenticated members.
	Plaintext bool
	// Holders lists the members that may generate or receive keys. If it is empty, any member may,
	// except that only voters receive keys without TLS.
	Holders []uint64
	// LastCheckpoint is the newest externally known signed checkpoint of a restored or recovered
	// ledger. The ledger keeps its origin if it contains every entry that the checkpoint covers and
	// the node holds a key that signed it. By default the ledger gets a new origin.
	LastCheckpoint string
	// LastCheckpointUse keeps a second cluster from continuing the origin from LastCheckpoint. It may be nil.
	LastCheckpointUse *CheckpointUse
	// Objection asks the witnesses whether LastCheckpoint is the newest checkpoint they know. It
	// describes any disagreement, or returns "".
	Objection func(context.Context, sign.Signed) string

	// Interval is the time between signatures while entries are being appended. Default 800 ms.
	Interval time.Duration
	// Unpaced starts a round as soon as a caller waits, and never holds its checkpoint. By default, such
	// rounds are up to 10 ms apart.
	Unpaced bool
	// Timeout is how long a caller waits for a signature. Default 1 s, or 3 s with CosignRequired,
	// because witnesses are contacted only once a second.
	Timeout time.Duration
	// Cosign collects witness cosignatures for a checkpoint. It returns the cosigned note and
	// whether there are enough cosignatures to publish it; if not, err explains why. It is called
	// at most once a second with the newest checkpoint, and again with a published one to collect
	// late cosignatures. If Cosign is nil, every checkpoint is published immediately.
	Cosign func(context.Context, sign.Signed) (note string, enough bool, err error)
	// CosignRequired withholds a checkpoint until enough witnesses have cosigned it. Otherwise
	// Covering does not wait for witnesses.
	CosignRequired bool
}

// mayHold reports whether Holders allows a member to generate or receive keys.
func (o *Options) mayHold(id uint64) bool {
	return len(o.Holders) == 0 || slices.Contains(o.Holders, id)
}

func (o Options) withDefaults() Options {
	if o.Interval <= 0 {
		o.Interval = 800 * time.Millisecond
	}
	if o.Timeout <= 0 {
		o.Timeout = time.Second
		if o.CosignRequired {
			o.Timeout += 2 * cosignInterval
		}
	}
	return o
}
