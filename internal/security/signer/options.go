package signer

import (
	"context"
	"time"

	"github.com/scribe-ledger/scribe/sign"
)

// Options say what a node has to sign with. The zero Options are those of a node without a key, which makes none.
type Options struct {
	// Keys are the private keys that this node has. Without one of the ledger's it asks members that have one to sign.
	Keys []*sign.Key
	// Store keeps one more private key, durably, beside those that are there. It is called before the key is used or proposed. nil:
	// this node makes no key, and takes none from others.
	Store func(*sign.Key) error
	// LastCheckpoint is the newest signed checkpoint that is known outside of a ledger that was restored or recovered. With it, and a
	// private key that has signed it, the ledger goes on under its origin, if all that it covers is there. Default: it gets a new one.
	LastCheckpoint string
	// Objection asks the witnesses whether LastCheckpoint is the newest that they know, and says who objects; empty for nobody.
	Objection func(context.Context, sign.Signed) string

	// Interval is the time between two signatures while entries come in. Default 800 ms.
	Interval time.Duration
	// Patience is how long a caller waits for a signature. Default 1 s; 3 s with CosignRequired, since witnesses are asked only once a second.
	Patience time.Duration
	// Cosign has witnesses sign a checkpoint, too. It returns the note with their signatures, and whether these are enough for the
	// checkpoint to be published; if not, err says why. It is called with the newest checkpoint, at most once a second, and again with
	// one that is published already, so that witnesses sign it that were late. Default: every checkpoint is published at once.
	Cosign func(context.Context, sign.Signed) (note string, enough bool, err error)
	// CosignRequired says that nobody is shown a checkpoint before enough witnesses have signed it. Else callers of Covering do not wait
	// for them.
	CosignRequired bool
}

func (o Options) withDefaults() Options {
	if o.Interval <= 0 {
		o.Interval = 800 * time.Millisecond
	}
	if o.Patience <= 0 {
		o.Patience = time.Second
		if o.CosignRequired {
			o.Patience += 2 * cosignPause
		}
	}
	return o
}
