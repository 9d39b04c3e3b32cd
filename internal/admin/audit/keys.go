package audit

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// signersOf returns the keys to trust from now on, given the checkpoint in note. If successors of
// the trusted keys signed the checkpoint, it returns the successors. If a trusted key signed it, it
// returns the trusted keys. Otherwise problem explains why the checkpoint is not trusted. An error
// means that the source could not be read.
func signersOf(ctx context.Context, s Source, note string, trusted []string) (keys []string, problem string, err error) {
	_, err = sign.Open(note, trusted...)
	signed := err == nil
	// with several keys, one may have been retired
	if signed && len(trusted) == 1 || !signed && !errors.Is(err, sign.ErrUnsigned) {
		return trusted, "", err
	}
	c, signatures, _ := tlog.ParseCheckpoint(note) // Open has already parsed it
	if signatures == "" {
		return nil, fmt.Sprintf("the checkpoint of %d entries is not signed at all", c.Size), nil
	}
	changes, err := s.KeyChanges(ctx)
	keys, claim := followKeyChanges(changes, note, trusted)
	switch {
	case keys != nil:
		return keys, "", nil
	case signed:
		return trusted, "", nil
	case err != nil:
		return nil, "", fmt.Errorf("no trusted key has signed the checkpoint, and it is not known whether the keys have changed: %w", err)
	}
	if sign.Precedes(c.Origin, trusted) {
		return nil, fmt.Sprintf("the checkpoint of %s is not signed by a trusted key; its origin is from before a "+
			"failover or restore: query a member of the new cluster", c.Origin), nil
	}
	return nil, fmt.Sprintf("the checkpoint of %s is not signed by a trusted key; %s: ask the ledger's operator for its key", c.Origin, claim), nil
}

// followKeyChanges follows changes from the trusted keys to the first keys that signed note. If no
// chain of changes leads to a signer, claim holds the unverified explanation that the changes
// offer.
func followKeyChanges(changes []string, note string, trusted []string) (keys []string, claim string) {
	var signers []sign.Public
	for _, k := range trusted {
		signers = append(signers, sign.Public{Verifier: k})
	}
	claim = "no chain of key changes leads from a trusted key to its signer"
	origin, _, _ := strings.Cut(note, "\n")
	if known, _, _ := strings.Cut(trusted[0], "+"); origin != known {
		claim = "the trusted origin is " + known + ", and a restore or recovery gives a ledger a new key"
	}
	// an archive lists successions after the changes that are entries
	for _, text := range sign.InOrder(changes) {
		change, signed, err := sign.ParseChange(text, sign.VerifiersOf(signers)...)
		if err != nil {
			continue // clients of an unprotected ledger can write anything under this key
		}
		next, ok := sign.HandOver(signers, &change, signed)
		end, failedOver := change.End()
		if failedOver {
			next, ok = sign.Succeed(signers, &change, signed)
		}
		switch {
		case ok:
			// Drop a key as soon as it has an expiry. Its successor also signs, so no clock is
			// needed.
			signers = slices.DeleteFunc(next, func(k sign.Public) bool { return k.Until != 0 })
			keys = sign.VerifiersOf(signers)
			if _, err := sign.Open(note, keys...); err == nil {
				return keys, ""
			}
		case change.Former.Origin != "" && !slices.ContainsFunc(trusted, func(k string) bool { return strings.HasPrefix(k, change.Origin+"+") }):
			claim = fmt.Sprintf("it claims to have been restored from the first %d entries of %s", change.Former.Size, change.Former.Origin)
			if failedOver {
				claim = fmt.Sprintf("it claims that it has failed over with the first %d entries of %s, but no trusted key has signed that claim", end.Size, end.Origin)
			}
		case change.Reason == sign.Lost:
			claim = "it claims that a key was lost"
		}
	}
	return nil, claim
}

// maxKeyChanges limits the number of key changes read. The oldest are omitted.
const maxKeyChanges = 4096

// keyChangesIn implements Source.KeyChanges for a copy with the given manifest. The entries have
// not been audited yet, so they are trusted only through their own signatures.
func keyChangesIn(ctx context.Context, c Copy, state *manifest.State) ([]string, error) {
	table, err := access.Decode(state.Access)
	if err != nil {
		return nil, corruptionf(c.Name(), "cannot decode the access keys in the manifest: %v", err)
	}
	// Changes made before the ledger was protected are stored under the default prefix.
	keys := slices.CompactFunc([][]byte{command.SignersKey(table.Prefix()), command.SignersKey("")}, bytes.Equal)
	var changes []string
	for _, g := range slices.Backward(c.Segments()) {
		t, file, err := openTable(ctx, c, g)
		if err != nil {
			return nil, err
		}
		for _, key := range keys {
			if err == nil {
				changes, err = appendVersions(changes, t, key)
			}
		}
		if err = errors.Join(err, file.Close()); err != nil {
			return nil, err
		}
	}
	slices.Reverse(changes)
	return changes, nil
}

// appendVersions appends the values of key that are small enough to be a key change, newest first.
func appendVersions(to []string, t *sstable.Table, key []byte) ([]string, error) {
	it := t.Versions(key, ^uint64(0), true)
	for len(to) < maxKeyChanges && it.Next() {
		if e := it.Entry(); e.ValueSize <= sign.MaxChangeBytes {
			whole, err := t.GetBySeq(e.Seq, false)
			if err != nil {
				return nil, err
			}
			to = append(to, string(whole.Value))
		}
	}
	return to, it.Err()
}

func keysOf(s *sign.State) []string {
	if s == nil {
		return nil
	}
	return sign.VerifiersOf(s.Keys)
}
