package main

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/history"
	"github.com/scribe-ledger/scribe/internal/base/plaintext"
	"github.com/scribe-ledger/scribe/internal/base/userfile"
	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/sign"
)

// rotationsSuffix is appended to the name of a known ledger's state file.
const rotationsSuffix = ".rotations"

// A rotation limits the size of the checkpoints that the keys before a key change can have signed
// without its key.
type rotation struct {
	Origin string `json:"origin"`
	After  uint64 `json:"after"` // identifies the change; see sign.Change
	Size   uint64 `json:"size"`
	// IsExact indicates that the ledger had Size entries when those keys were retired. Otherwise
	// Size is that of the first remembered checkpoint that the change's key has signed.
	IsExact bool `json:"exact,omitempty"`
}

// readRotations returns the rotations of a state file, or none if they cannot be read.
func readRotations(file string) (list []rotation) {
	b, err := readLimited(resolveState(file).Path+rotationsSuffix, maxSettingsBytes)
	if err != nil || json.Unmarshal([]byte(plaintext.Decode(b)), &list) != nil {
		return nil
	}
	return list
}

// signingChange returns the newest of the changes whose key without an expiry has signed a note. It
// returns the zero value if there is none, as for the ledger's first key.
func signingChange(note string, changes []string) sign.Change {
	for _, text := range slices.Backward(changes) {
		change, _, _ := sign.ParseChange(text) // Only valid changes are stored.
		if _, err := sign.Open(note, trust.Keys{Current: change.Keys}.Permanent()...); err == nil {
			return change
		}
	}
	return sign.Change{}
}

// recordRotations records when the earlier keys of a state file's ledger were retired. If c cannot
// find that in the ledger, it records the pin if that is the first that its key has signed.
func recordRotations(ctx context.Context, c *client.Client, file string) error {
	s, err := trust.Load(file)
	if err != nil {
		return err
	}
	known := readRotations(file)
	found := findRotations(ctx, c, s, known)
	if change := signingChange(s.Pin.Note, s.Keys.Changes); change.After > 0 &&
		!slices.ContainsFunc(slices.Concat(known, found), func(r rotation) bool { return r.isOf(change) }) {
		found = append(found, rotation{Origin: change.Origin, After: change.After, Size: s.Pin.Size})
	}
	if len(found) == 0 {
		return nil
	}
	lock, err := trust.Lock(ctx, file)
	if err != nil {
		return err
	}
	defer lock.Close()
	list := append(readRotations(file), found...)
	b, _ := json.Marshal(list[max(0, len(list)-2*trust.MaxChanges):]) // Strings and numbers always encode.
	target, err := userfile.ResolveState(file)
	if err != nil {
		return err
	}
	return target.Sibling(rotationsSuffix).ReplaceLocked(userfile.Bytes(b))
}

func (r rotation) isOf(change sign.Change) bool {
	return r.Origin == change.Origin && r.After == change.After
}

// findRotations returns the exact rotations that known lacks, from the proven entries of the key
// changes. A failed read is not an error, because the access key may not cover those entries.
func findRotations(ctx context.Context, c *client.Client, s trust.State, known []rotation) (found []rotation) {
	missing := map[string]sign.Change{}
	for _, text := range s.Keys.Changes {
		change, _, _ := sign.ParseChange(text) // Only valid changes are stored.
		isEntry := change.Origin == s.Pin.Origin && (change.Reason == sign.Replaced || change.Reason == sign.Lost)
		if isEntry && endOfOverlap(change).Before(time.Now()) &&
			!slices.ContainsFunc(known, func(r rotation) bool { return r.IsExact && r.isOf(change) }) {
			missing[text] = change
		}
	}
	if len(missing) == 0 {
		return nil
	}
	for _, e := range readKeyChangeEntries(ctx, c) {
		change, ok := missing[string(e.Value)]
		if !ok {
			continue
		}
		size := e.Seq
		if end := endOfOverlap(change); !e.Time.After(end) {
			size, ok = findFirstAfter(ctx, c, end, e.Seq, s.Pin.Size)
		}
		if ok {
			found = append(found, rotation{Origin: change.Origin, After: change.After, Size: size, IsExact: true})
		}
	}
	return found
}

// readKeyChangeEntries returns those entries of the signing key's changes that c can read.
func readKeyChangeEntries(ctx context.Context, c *client.Client) (entries []*client.Entry) {
	own, err := history.FindOwnRecords(ctx, c)
	if err != nil {
		return nil
	}

	o := client.HistoryOptions{Limit: trust.MaxChanges, Values: true, InclusionOnly: true}
	for _, key := range own.SignersKeys() {
		for e, err := range c.History(ctx, key, o) {
			if err != nil {
				break
			}
			entries = append(entries, e)
		}
	}
	return entries
}

// endOfOverlap returns the time until which a change lets an earlier key sign on its own.
func endOfOverlap(change sign.Change) time.Time {
	var until int64
	for _, key := range change.Keys {
		until = max(until, key.Until)
	}
	return time.UnixMicro(until)
}

// findFirstAfter returns the first seq in [from, to) whose entry is later than t. It reports false
// if there is none, or if an entry cannot be read.
func findFirstAfter(ctx context.Context, c *client.Client, t time.Time, from, to uint64) (seq uint64, ok bool) {
	for from < to {
		middle := from + (to-from)/2
		var at time.Time
		for e, err := range c.Entries(ctx, client.EntriesOptions{From: middle, Limit: 1, KeysOnly: true}) {
			if err == nil && e.Seq == middle {
				at = e.Time
			}
		}
		switch {
		case at.IsZero():
			return 0, false
		case at.After(t):
			to, ok = middle, true
		default:
			from = middle + 1
		}
	}
	return to, ok
}

// retirementSize returns the size of the largest checkpoint that the signer of a note can have
// signed on its own if it is retired. s is the content of the state file.
func retirementSize(file string, s trust.State, note string) uint64 {
	size := s.Pin.Size
	origin, _, _ := strings.Cut(note, "\n")
	after := signingChange(note, s.Keys.Changes).After
	for _, r := range readRotations(file) {
		if r.Origin == origin && r.After > after {
			size = min(size, r.Size)
		}
	}
	return size
}
