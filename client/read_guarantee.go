package client

import "github.com/scribe-ledger/scribe/tlog"

// A Guarantee is the kind of statement that the client has proven about a result.
type Guarantee string

const (
	// Unverified indicates that the result rests on the server's word.
	Unverified Guarantee = ""
	// Included indicates that the entry is in the ledger. Other entries may supersede it, and a
	// list may omit entries.
	Included Guarantee = "inclusion"
	// Current indicates that the result is the correct answer to the request among the ledger's
	// first Proven.AsOf entries: the version is the newest one that the request selects, or there
	// is none, or the list omits nothing.
	Current Guarantee = "current"
)

// Proven states what the client has proven about a result. It is zero without Options.Verifiers.
type Proven struct {
	Guarantee Guarantee
	// AsOf is the number of entries that a Current result takes into account. It is 0 for other
	// guarantees.
	AsOf uint64
	// Checkpoint is the signed checkpoint that the proof leads to.
	Checkpoint tlog.Checkpoint
	// Signed indicates that a Current result rests on a signed answer: its entries are proven, but that they are
	// complete and current is only signed by a member. See
	// https://github.com/scribe-ledger/scribe/blob/main/docs/guides/proofs.md#trust-model.
	Signed bool
}

// extend makes p, which may be nil, also describe the next part of a result. The weaker guarantee wins.
func (p *Proven) extend(next Proven) {
	if p == nil || p.Guarantee == Included {
		return
	}
	wasSigned := p.Signed
	*p = next
	p.Signed = next.Guarantee == Current && (wasSigned || next.Signed)
}
