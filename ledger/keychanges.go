package ledger

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/sign"
)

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
	if err == nil && !bytes.Equal(own, open) { // changes made before the ledger was protected
		var before []keyChange
		before, err = l.keyChangesAt(open)
		changes = append(changes, before...)
	}
	if err != nil {
		return nil, err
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
