package ledger

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// signingSetting is the manifest setting that stores the signing state at the seal point.
const signingSetting = "signing"

// signersType is the content type of entries that record signing key changes.
const signersType = "text/plain; charset=utf-8"

// Signing returns the signing state as of the last applied command, or nil if the ledger has no
// signing key.
func (l *Ledger) Signing() *sign.State { return l.signing.Load() }

// applySigned applies a signed checkpoint. It appends no entry, and sets the receipt's Count to 1
// if the checkpoint is new.
func (a *applier) applySigned(s *command.Signed, res *Result) error {
	was := a.l.signing.Load()
	next, err := a.l.keyCache.WithCheckpoint(was, s.Note, s.Shown, a.next, a.compareSigned)
	if err != nil {
		return err
	}
	if next != was {
		res.Receipt.Count = 1
		a.l.signing.Store(next)
	}
	return nil
}

// compareSigned compares a signed root with the local one. A quorum agreed on the root before it
// was signed.
func (a *applier) compareSigned(c *tlog.Checkpoint) error {
	own, err := a.l.tree.Load().RootAt(c.Size, a.l)
	switch {
	case err != nil:
		// During log replay the required leaves may be in the object store. Skipping the comparison
		// is safe, because every later root also depends on those leaves.
		a.l.opts.Logger.Warn("accepting signed checkpoint without comparing its root", "size", c.Size, "error", err)
		return nil
	case own != c.Root:
		return &DivergedError{What: fmt.Sprintf("the ledger's first %d entries", c.Size),
			Detail: fmt.Sprintf("signed root %v, local root %v", c.Root, own)}
	}
	return nil
}

// applySigners applies a change of signing keys. A requested rotation appends an entry. Setting a
// cluster's first keys appends no entry. A new ledger is therefore empty, and a restored ledger has
// exactly the published keys and values.
func (a *applier) applySigners(s *command.Signers, now int64, res *Result) {
	was, keys := a.l.signing.Load(), a.l.access.Load()
	next, err := was.WithChange(s.Note)
	switch {
	case errors.Is(err, sign.ErrChanged):
		res.Err = sign.ErrChanged
		return
	case err != nil:
		res.Err = fmt.Errorf("ledger: change signing keys: %w", err)
		return
	}
	replaces := was != nil && !was.Inherited(next.Cluster)
	if replaces && keys.Protected() && s.Principal == "" {
		res.Err = ErrAnonymous // requested while the ledger was unprotected
		return
	}
	res.Receipt = Receipt{FirstSeq: a.next, Time: now}
	if replaces {
		key, value := command.SignersKey(keys.Prefix()), []byte(s.Note)
		a.appendMarkers(key, now)
		res.Receipt.FirstSeq, res.Receipt.Count = a.next, 1
		a.append(&Entry{Value: value, Record: tlog.Record{Op: tlog.OpPut, Seq: a.next, Time: now, Key: key,
			ContentType: signersType, Principal: s.Principal, ValueSize: uint64(len(value))}}, false)
	}
	a.l.signing.Store(next)
}

const (
	// maxKeyChanges limits the result of KeyChanges. The oldest changes are omitted.
	maxKeyChanges = 256
	// maxScannedVersions limits the versions that KeyChanges examines, because clients could write
	// to the key while the ledger was unprotected.
	maxScannedVersions = 4096
)

// A keyChange is an entry that records a change of signing keys.
type keyChange struct {
	seq  uint64
	note string
}

// KeyChanges returns the changes to the ledger's signing keys as signed notes (see
// sign.ParseChange), oldest first, including those from failovers and the last restore. While the
// ledger was unprotected, a client may have written a value that parses as a change. Such a value
// is included, so readers must verify the signatures.
func (l *Ledger) KeyChanges() ([]string, error) {
	own, open := command.SignersKey(l.Access().Prefix()), command.SignersKey("")
	changes, err := l.keyChangesAt(own)
	if err != nil {
		return nil, err
	}
	if !bytes.Equal(own, open) {
		// changes made before the ledger was protected
		var before []keyChange
		before, err = l.keyChangesAt(open)
		changes = append(changes, before...)
		if err != nil {
			return nil, err
		}
	}
	slices.SortFunc(changes, func(a, b keyChange) int { return cmp.Compare(a.seq, b.seq) })
	out := make([]string, 0, len(changes))
	for _, c := range changes {
		out = append(out, c.note)
	}
	out = l.Signing().WithUnlisted(out)
	return out[max(0, len(out)-maxKeyChanges):], nil
}

// keyChangesAt returns the versions of key that parse as signing key changes.
func (l *Ledger) keyChangesAt(key []byte) (out []keyChange, err error) {
	it, err := l.History(key, ^uint64(0), false)
	if err != nil {
		return nil, err
	}
	defer it.Close()
	for scanned := 0; scanned < maxScannedVersions && len(out) < maxKeyChanges && it.Next(); scanned++ {
		e := it.Entry()
		if e.ValueSize == 0 || e.ValueSize > sign.MaxChangeBytes {
			continue
		}
		full, err := l.Get(key, Selector{Kind: BySeq, Seq: e.Seq})
		if err != nil {
			return nil, err
		}
		if _, _, err := sign.ParseChange(string(full.Value)); err == nil {
			out = append(out, keyChange{full.Seq, string(full.Value)})
		}
	}
	return out, it.Err()
}
