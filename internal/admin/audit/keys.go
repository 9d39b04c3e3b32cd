package audit

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// A keyedCopy is a copy that lists its signing keys.
type keyedCopy interface{ Keys() []string }

// signersOf returns the keys to trust from now on, given the checkpoint in note. It follows key
// changes only up to the keys that have signed the checkpoint, because a copy can hold changes that
// are newer than its checkpoint. If no trusted key signed, problem explains why. An error means
// that the source could not be read, or is ErrOtherKey, which names the entries of pin that may be
// lost.
func signersOf(ctx context.Context, s Source, note string, trusted trust.Keys, pin sign.Signed) (keys trust.Keys, problem string, err error) {
	_, err = sign.Open(note, trusted.Permanent()...)
	signed := err == nil

	// Only keys without an expiry count, because a key with one has been retired. If there are
	// signs of a key change, the changes are read even though a trusted key has signed. The audit
	// would otherwise keep trusting a signer that a change has retired. A note that is invalid for
	// another reason than an unknown signer cannot be helped by other keys.
	isSettled := signed && !trusted.MayBeOutdated(note)
	isUnreadable := !signed && !errors.Is(err, sign.ErrUnsigned)
	if isSettled || isUnreadable {
		return trusted, "", err
	}

	c, signatures, _ := tlog.ParseCheckpoint(note) // Open has already parsed it
	if signatures == "" {
		// No key change can justify a checkpoint that has no signer.
		return keys, fmt.Sprintf("the checkpoint of %d entries is not signed at all", c.Size), nil
	}

	// The source is not trusted. Follow accepts only a change that a key trusted before it has
	// signed.
	changes, err := s.KeyChanges(ctx)
	changes = sign.InOrder(changes) // an archive lists successions after the changes that are entries
	keys, next := trusted, trusted
	for _, text := range changes {
		next = next.Follow(text)
		if _, err := sign.Open(note, next.Permanent()...); err == nil {
			keys, signed = next, true
		}
	}

	switch {
	case signed:
		return keys, "", nil
	case err != nil:
		// A change that could not be read might justify the signer, so this is no finding.
		return keys, "", fmt.Errorf("no trusted key has signed the checkpoint, and it is not known whether the keys have changed: %w", err)
	case sign.Precedes(c.Origin, trusted.Permanent()):
		const cause = "its origin is from before a failover or restore: query a member of the new cluster"
		// A checkpoint from before a failover is merely outdated. One that claims entries beyond
		// the point at which the failover ended its origin is a finding.
		if end, ended := next.EndOf(c.Origin); ended && c.Size > end.Size {
			return keys, fmt.Sprintf("the checkpoint of %s is not signed by a trusted key; %s", c.Origin, cause), nil
		}
		return keys, "", fmt.Errorf("%w of %s: %s", ErrOtherKey, c.Origin, cause)
	}

	// An unknown signer is a finding, unless the source declares a replacement of the keys, or is a
	// copy that may predate them. Only the operator can then supply the right key.
	claim := describeClaim(changes, c.Origin, next)
	if !next.IsReplacedIn(changesAfter(changes, next), c.Origin) {
		// A checkpoint below the pin gets a problem instead of an error. An error would end the
		// audit before decideAcceptance can find that the source is merely behind.
		lags := c.Origin == pin.Origin && c.Size < pin.Size
		if stored, ok := s.(keyedCopy); ok && !lags && trust.CopyMayPredate(note, trusted.Permanent(), stored.Keys(), changes, pin.Note) {
			by, _ := trust.Signers(note)
			return keys, "", fmt.Errorf("%w of %s, which is signed by %.300q: %s", ErrOtherKey, c.Origin, strings.Join(by, ", "), trust.OtherKeyRemedy)
		}
		return keys, fmt.Sprintf("the checkpoint of %s is not signed by a trusted key; %s: ask the ledger's operator for its key",
			c.Origin, claim), nil
	}

	if kept, isDeclared := trust.KeptEntries(changes, pin.Origin, c.Origin); isDeclared && kept < pin.Size {
		claim += fmt.Sprintf(", so the entries %d to %d, which were seen before, may be lost", kept, pin.Size-1)
	}
	return keys, "", fmt.Errorf("%w of %s: %s: ask the ledger's operator for the new key, and pass it with --verifier-key", ErrOtherKey, c.Origin, claim)
}

// changesAfter returns the changes after the last one that lists a trusted key. Only those can have
// replaced the key.
func changesAfter(changes []string, trusted trust.Keys) []string {
	for i, text := range slices.Backward(changes) {
		change, _, err := sign.ParseChange(text)
		if err == nil && slices.ContainsFunc(change.Keys, func(k sign.Public) bool { return slices.Contains(trusted.Current, k) }) {
			return changes[i+1:]
		}
	}
	return changes
}

// describeClaim handles a checkpoint of origin that no trusted key has signed. It returns the
// explanation that the key changes offer, which is not verified.
func describeClaim(changes []string, origin string, trusted trust.Keys) string {
	claim := "no chain of key changes leads from a trusted key to its signer"
	if known := trusted.Current[0].Origin(); origin != known {
		claim = "the trusted origin is " + known + ", and a restore or recovery gives a ledger a new key"
	}
	for _, text := range changes {
		change, _, err := sign.ParseChange(text)
		end, failedOver := change.End()
		unknown := !slices.ContainsFunc(trusted.Current, func(k sign.Public) bool { return k.Origin() == change.Origin })
		switch {
		case err != nil, slices.Contains(trusted.Changes, text): // clients of an unprotected ledger can write anything under this key
		case failedOver && unknown:
			claim = fmt.Sprintf("it claims that it has failed over with the first %d entries of %s, but no trusted key has signed that claim", end.Size, end.Origin)
		case change.Former.Origin != "" && unknown:
			claim = fmt.Sprintf("it claims to have been restored from the first %d entries of %s", change.Former.Size, change.Former.Origin)
		case change.Reason == sign.Lost:
			claim = "it claims that a key was lost"
		}
	}
	return claim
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
