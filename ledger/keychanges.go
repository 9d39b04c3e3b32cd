package ledger

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/sign"
)

const (
	// maxKeyChanges bounds what KeyChanges returns. The oldest ones are left out.
	maxKeyChanges = 256
	// maxLookedAt bounds the versions that it looks at, since clients may have written there while the ledger was open to everyone.
	maxLookedAt = 4096
)

// keyChange is an entry that says how the ledger's keys have changed.
type keyChange struct {
	seq  uint64
	note string
}

// KeyChanges returns how the keys that sign for the ledger have changed since the first one, as signed notes, the oldest entry first
// (sign.ParseChange), with those of fail-overs and of its last restore. What clients have written there, while the ledger was open to
// everyone, is among them if it passes for a change: a reader asks who has signed it.
func (l *Ledger) KeyChanges() ([]string, error) {
	own, open := command.SignersKey(l.Access().Prefix()), command.SignersKey("")
	changes, err := l.keyChangesAt(own)
	if err == nil && !bytes.Equal(own, open) { // where they stand from before the ledger was protected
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

// keyChangesAt returns what stands under a key and passes for a change.
func (l *Ledger) keyChangesAt(key []byte) (out []keyChange, err error) {
	it, err := l.History(key, ^uint64(0), false)
	if err != nil {
		return nil, err
	}
	defer it.Close()
	for looked := 0; looked < maxLookedAt && len(out) < maxKeyChanges && it.Next(); looked++ {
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
