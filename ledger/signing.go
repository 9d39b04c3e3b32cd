package ledger

import (
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// signingSetting is where the manifest has what was known of the ledger's signatures at the seal point.
const signingSetting = "signing"

// signersType is the content type of the entries that say how the ledger's keys have changed.
const signersType = "text/plain; charset=utf-8"

// Signing returns what is known of the ledger's signatures, as of the last applied command; nil for a ledger without a key.
func (l *Ledger) Signing() *sign.State { return l.signing.Load() }

// applySigned applies a signed checkpoint. It appends nothing; the receipt's count says whether it was new.
func (a *applier) applySigned(s *command.Signed, res *Result) error {
	was := a.l.signing.Load()
	next, err := was.WithCheckpoint(s.Note, s.Shown, a.next, a.compareSigned)
	if err != nil {
		return err
	}
	if next != was {
		res.Receipt.Count = 1
		a.l.signing.Store(next)
	}
	return nil
}

// compareSigned compares a signed root with this replica's. A quorum had agreed on it before it was signed.
func (a *applier) compareSigned(c *tlog.Checkpoint) error {
	own, err := a.l.tree.Load().RootAt(c.Size, a.l)
	switch {
	case err != nil:
		// The leaves that it takes may be in the object store, while a log is replayed. Every root behind this one depends on them, too.
		a.l.opts.Logger.Warn("a signed checkpoint is taken without comparing its root", "size", c.Size, "error", err)
		return nil
	case own != c.Root:
		return &DivergedError{What: fmt.Sprintf("the ledger's first %d entries", c.Size),
			Detail: fmt.Sprintf("signed root %v, own root %v", c.Root, own)}
	}
	return nil
}

// applySigners applies a change of the keys that sign. A replacement that somebody has asked for is an entry. A cluster's first keys append
// nothing: a new ledger is empty, and a restored one has just the keys and values that were published.
func (a *applier) applySigners(s *command.Signers, now int64, res *Result) {
	was, keys := a.l.signing.Load(), a.l.access.Load()
	next, err := was.WithChange(s.Note)
	switch {
	case errors.Is(err, sign.ErrChanged):
		res.Err = sign.ErrChanged
		return
	case err != nil:
		res.Err = fmt.Errorf("ledger: change of its keys: %w", err)
		return
	}
	replaces := was != nil && !was.Inherited(next.Cluster)
	if replaces && keys.Protected() && s.Principal == "" {
		res.Err = ErrAnonymous // somebody has asked for it, while the ledger was open
		return
	}
	res.Receipt = Receipt{FirstSeq: a.next, Time: now}
	if replaces {
		res.Receipt.Count = 1
		value := []byte(s.Note)
		a.append(&Entry{Value: value, Record: tlog.Record{Op: tlog.OpPut, Seq: a.next, Time: now, Key: command.SignersKey(keys.Prefix()),
			ContentType: signersType, Principal: s.Principal, ValueSize: uint64(len(value))}}, false)
	}
	a.l.signing.Store(next)
}
