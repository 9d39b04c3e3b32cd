package trust

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// MaxChanges limits the number of key changes that are kept. The oldest are dropped.
const MaxChanges = 256

// Keys is a set of trusted signing keys, together with the signed statements that led to it. The
// zero value trusts no key.
type Keys struct {
	Given   []string      // the keys that the user supplied, sorted
	Current []sign.Public // Given after applying Changes; includes expired keys
	Changes []string      // key changes that a trusted key has signed, oldest first

	ends map[string]End // by the origin that ended
}

// An End is the end of an origin, as declared by a trusted statement after a failover.
type End struct {
	tlog.Checkpoint
	Next      string // the new origin
	Statement string

	keys []sign.Public // trusted before the failover; still valid for checkpoints up to the end
}

// WithGiven returns the keys that follow from the supplied keys and the known changes. All other
// keys lose their trust. If given is empty, k is unchanged.
func (k Keys) WithGiven(given []string) Keys {
	sorted := slices.Compact(slices.Sorted(slices.Values(given)))
	if len(given) == 0 || slices.Equal(sorted, k.Given) {
		return k
	}
	k.Given, k.Current = sorted, nil
	for _, v := range given {
		if key := (sign.Public{Verifier: v}); !slices.Contains(k.Current, key) {
			k.Current = append(k.Current, key)
		}
	}
	return k.Follow(k.Changes...)
}

// Follow returns the keys after applying changes in order. It decides which new keys a verifier trusts:
// those of a rotation that sign.HandOver accepts, and those of a failover that sign.Succeed accepts. It
// ignores a change that is malformed or that no trusted key has signed, so the list may come from an
// untrusted source.
func (k Keys) Follow(changes ...string) Keys {
	for _, text := range changes {
		change, signed, err := sign.ParseChange(text, sign.VerifiersOf(k.Current)...)
		if err != nil {
			continue
		}
		// The verifier may have been given the key that a change introduces. The change then alters no
		// key, but it is kept, so that the keys which it retires stay retired if they are given later.
		isEndorsed := slices.ContainsFunc(k.Current, func(p sign.Public) bool {
			return p.Until == 0 && p.Origin() == change.Origin && slices.Contains(signed, p.Verifier)
		})
		var isApplied bool
		if end, isFailover := change.End(); !isFailover {
			k.Current, isApplied = sign.HandOver(k.Current, &change, signed)
		} else if k.canRecordEnd(end, change.Origin) {
			isApplied = k.applySuccession(&change, signed, text, isEndorsed)
		} else {
			continue
		}
		if isApplied || isEndorsed {
			k.keepChange(text, isApplied)
		}
	}
	return k
}

// canRecordEnd reports whether an origin can end at a checkpoint, and continue as the origin next.
func (k *Keys) canRecordEnd(at tlog.Checkpoint, next string) bool {
	if end, isKnown := k.ends[at.Origin]; isKnown {
		// An origin ends only once. Of two competing failovers, the verifier follows the first that it sees.
		return end.Checkpoint == at && end.Next == next
	}
	return len(k.ends) < MaxChanges
}

// applySuccession records the end of an origin, if the change is credible. It reports whether a trusted
// key of that origin has signed the change. Only then does it replace the trusted keys.
func (k *Keys) applySuccession(change *sign.Change, signed []string, text string, isEndorsed bool) (isApplied bool) {
	at, _ := change.End()
	_, isKnown := k.ends[at.Origin]
	next, isApplied := sign.Succeed(k.Current, change, signed)
	// A verifier without keys checks no signature, and relies on its pin.
	isUnchecked := len(k.Current) == 0 && strings.Contains(text, "\n— "+at.Origin+" ")
	// A known end keeps the former keys that were recorded with it, unless this change replaces them.
	if isApplied || (!isKnown && (isEndorsed || isUnchecked)) {
		k.setEnd(End{Checkpoint: at, Next: change.Origin, Statement: text, keys: k.Current})
	}
	k.Current = next
	return isApplied
}

func (k *Keys) setEnd(end End) {
	ends := map[string]End{}
	maps.Copy(ends, k.ends)
	ends[end.Origin] = end
	k.ends = ends
}

// keepChange stores a change. Copies of a change can differ in their signatures, so a copy that
// changed the keys replaces a stored one.
func (k *Keys) keepChange(text string, applied bool) {
	body, _, _ := strings.Cut(text, "\n\n")
	changes := slices.Clone(k.Changes)
	if i := slices.IndexFunc(changes, func(c string) bool { return strings.HasPrefix(c, body+"\n\n") }); i < 0 {
		changes = sign.InOrder(append(changes, text))
	} else if applied {
		changes[i] = text
	}
	k.Changes = changes[max(0, len(changes)-MaxChanges):]
}

// EndOf returns the end of an origin and reports whether a failover is known to have ended it.
func (k Keys) EndOf(origin string) (End, bool) {
	end, ok := k.ends[origin]
	return end, ok
}

// FailsOverTo reports whether a chain of trusted failovers leads from one origin to another, and each
// of them has kept at least the given number of entries.
func (k Keys) FailsOverTo(from, to string, entries uint64) bool {
	for range MaxChanges { // Statements can form a cycle.
		end, hasEnded := k.ends[from]
		if !hasEnded || end.Size < entries {
			return false
		}
		if end.Next == to {
			return true
		}
		from = end.Next
	}
	return false
}

// IsRestoredSince reports whether a key is of an origin that neither the earlier keys have, nor a
// failover leads to. Only a restore creates such an origin.
func (k Keys) IsRestoredSince(earlier Keys) bool {
	isNew := func(key sign.Public) bool {
		return !slices.ContainsFunc(earlier.Current, func(former sign.Public) bool {
			return former.Origin() == key.Origin() || k.FailsOverTo(former.Origin(), key.Origin(), 0)
		})
	}
	return len(earlier.Current) > 0 && slices.ContainsFunc(k.Current, isNew)
}

// Valid returns the keys that have not expired at now.
func (k Keys) Valid(now time.Time) []string {
	return (&sign.State{Keys: k.Current}).Verifiers(now.UnixMicro())
}

// ValidFor returns the keys that may sign a checkpoint of origin at now.
func (k Keys) ValidFor(origin string, now time.Time) []string {
	if end, ok := k.ends[origin]; ok && end.keys != nil {
		k.Current = end.keys
	}
	return k.Valid(now)
}

// Covers reports whether a key is for origin, or for one that continues it.
func (k Keys) Covers(origin string) bool {
	return slices.ContainsFunc(k.Current, func(key sign.Public) bool { return sign.Descends(origin, key.Origin()) })
}

// Permanent returns the keys that have no expiry.
func (k Keys) Permanent() []string {
	return sign.VerifiersOf(slices.DeleteFunc(slices.Clone(k.Current), func(p sign.Public) bool { return p.Until != 0 }))
}

// Known returns the given keys and those that the changes list, including the retired ones.
func (k Keys) Known() []string {
	known := slices.Clone(k.Given)
	for _, text := range k.Changes {
		change, _, _ := sign.ParseChange(text) // Only valid changes are kept.
		known = append(known, sign.VerifiersOf(change.Keys)...)
	}
	return slices.Compact(slices.Sorted(slices.Values(known)))
}

// Lineage returns the given keys, and each key that was their successor at some time.
func (k Keys) Lineage() []string {
	lineage, next := slices.Clone(k.Given), Keys{}.WithGiven(k.Given)
	for _, text := range k.Changes {
		next = next.Follow(text)
		lineage = append(lineage, next.Permanent()...)
	}
	return slices.Compact(lineage)
}

// Equal reports whether k and o hold the same knowledge.
func (k Keys) Equal(o Keys) bool {
	return slices.Equal(k.Given, o.Given) && slices.Equal(k.Current, o.Current) && slices.Equal(k.Changes, o.Changes) &&
		len(k.ends) == len(o.ends)
}

// MayBeOutdated reports whether a verifier should fetch the key changes before it checks a
// checkpoint. A ledger has one key without an expiry. The ledger has therefore changed its keys if
// the verifier trusts several such keys for the checkpoint's origin, or if an unknown key has
// signed under that origin's name.
func (k Keys) MayBeOutdated(note string) bool {
	origin, _, _ := strings.Cut(note, "\n")
	permanent := 0
	for _, p := range k.Current {
		if p.Until == 0 && p.Origin() == origin {
			permanent++
		}
	}
	signers, _ := Signers(note)
	return permanent > 1 || slices.ContainsFunc(signers, func(id string) bool {
		return strings.HasPrefix(id, origin+"+") &&
			!slices.ContainsFunc(k.Current, func(p sign.Public) bool { return strings.HasPrefix(p.Verifier, id+"+") })
	})
}

// IsReplacedIn reports whether changes claim that an origin received a key that none of k has
// endorsed, as after a restore or the loss of a key. The claim proves nothing, but the same happens
// to an honest ledger.
func (k Keys) IsReplacedIn(changes []string, origin string) bool {
	trusted := sign.VerifiersOf(k.Current)
	return slices.ContainsFunc(changes, func(text string) bool {
		change, signed, err := sign.ParseChange(text, trusted...)
		return err == nil && change.Origin == origin && (change.Reason == sign.Lost || change.Reason == sign.Restored) &&
			!slices.ContainsFunc(signed, func(key string) bool { return slices.Contains(trusted, key) })
	})
}

// WithHistory returns k with the given changes of an origin among its Changes, also those that
// precede the trusted keys. A key that they retire then stays retired if it is supplied later. It
// skips successions, because a stored succession ends its origin.
func (k Keys) WithHistory(changes []string, origin string) Keys {
	for _, text := range changes {
		change, _, err := sign.ParseChange(text)
		if _, isSuccession := change.End(); err == nil && !isSuccession && change.Origin == origin && len(k.Changes) < MaxChanges {
			k.keepChange(text, false)
		}
	}
	return k
}
