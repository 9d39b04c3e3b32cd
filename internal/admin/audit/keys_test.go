package audit

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
)

// rotate returns a new key and the signed change from old to it.
func rotate(t *testing.T, old *sign.Key) (*sign.Key, string) {
	next, err := sign.NewKey(old.Origin(), rand.NewChaCha8(sha256.Sum256([]byte(old.Verifier()))))
	testkit.NoError(t, err)
	c := sign.Change{Origin: old.Origin(), After: 1, Cluster: "c", Reason: sign.Replaced,
		Keys: []sign.Public{{Verifier: next.Verifier()}, {Verifier: old.Verifier(), Until: 1}}}
	change, err := c.Sign(old, next)
	testkit.NoError(t, err)
	return next, change
}

// TestKeysOfState checks that a supplied key replaces the state's keys, and that supplying a
// retired key again does not restore it.
func TestKeysOfState(t *testing.T) {
	f := mergedLedger(t).feed(nil)
	old := f.key
	next, change := rotate(t, old)
	audit := func(was *State, keys ...string) (*Report, *State) {
		a := New(was, Options{Keys: keys})
		return f.runAudit(a), a.State()
	}
	_, first := audit(nil, old.Verifier(), old.Verifier())
	r, _ := audit(first, next.Verifier())
	wantKind(t, r, KindCheckpoint)

	for _, given := range [][]string{{old.Verifier()}, {old.Verifier(), next.Verifier()}} {
		f.key, f.changes = next, []string{"rubbish", change}
		r, second := audit(first, given...)
		if requireClean(t, r); !slices.Equal(r.NewKeys, []string{next.Verifier()}) {
			t.Errorf("new keys: %v", r.NewKeys)
		}
		second, err := DecodeState(second.Encode())
		testkit.NoError(t, err)
		f.key, f.changes = old, nil
		r, _ = audit(second, given...)
		wantKind(t, r, KindCheckpoint)
	}
}

// TestNewKeysInArchive checks that an archive's entries lead from its first key to its third.
func TestNewKeysInArchive(t *testing.T) {
	l := newLedger(t)
	l.Fill(10)
	l.publish()
	first := l.key.Verifier()
	for range 2 {
		var change string
		l.key, change = rotate(t, l.key)
		l.Put(string(command.SignersKey("")), []byte(change))
		l.publish()
	}
	r, err := New(nil, Options{Keys: []string{first}}).Archive(t.Context(), l.Store)
	testkit.NoError(t, err)
	requireClean(t, r)
}

// TestCorruptKeyInState checks that an invalid key is reported as a state error, not as a finding.
func TestCorruptKeyInState(t *testing.T) {
	l := newLedger(t)
	l.Fill(10)
	l.publish()
	_, s := l.audit(nil, Options{})
	s.Keys.Current = []sign.Public{{Verifier: "rubbish"}}
	if _, err := DecodeState(s.Encode()); !errors.Is(err, ErrState) {
		t.Error(err)
	}
}

func TestAuditAcrossFailover(t *testing.T) {
	f := mergedLedger(t).feed(nil)
	old := f.key
	next, err := sign.NewKey("test/us", rand.NewChaCha8([32]byte{1}))
	testkit.NoError(t, err)
	last, rotation := rotate(t, next)
	root := merkle.RootOf(f.leafTree[:10])
	for _, c := range []struct {
		seen    uint64
		root    merkle.Hash
		by      []*sign.Key
		problem string
		isFork  bool
	}{
		{5, root, []*sign.Key{old, next}, "", false},
		{20, root, []*sign.Key{old, next}, "scribe reconcile", false},
		{5, merkle.Hash{1}, []*sign.Key{old, next}, "does not continue the 10 entries", true},
		{5, root, []*sign.Key{next}, "has failed over with the first 10 entries of test, but no trusted key", false},
	} {
		f.key, f.size, f.changes = old, c.seen, nil
		a := New(nil, Options{Keys: []string{old.Verifier()}})
		requireClean(t, f.runAudit(a))
		change := sign.Change{Origin: next.Origin(), Cluster: "d", Reason: sign.Restored,
			Former: sign.Former{Origin: "test", Size: 10, Root: c.root}, Keys: []sign.Public{{Verifier: next.Verifier()}}}
		text, err := change.Sign(c.by...)
		testkit.NoError(t, err)
		f.key, f.size, f.changes = last, 15, []string{rotation, text}
		if r, err := a.Feed(t.Context(), f); c.problem == "" {
			testkit.NoError(t, err)
			requireClean(t, r)
			f.key, f.size, f.changes = old, 20, nil
			r = f.runAudit(a)
			if wantKind(t, r, KindCheckpoint); !strings.Contains(r.Findings[0].Problem, "or restore: query a member of the new cluster") {
				t.Error(r.Findings[0].Problem)
			}
		} else if c.isFork {
			if err != nil || len(r.Findings) != 1 || !strings.Contains(r.Findings[0].Problem, c.problem) {
				t.Errorf("%+v, %v, want the finding %q", r.Findings, err, c.problem)
			}
		} else if len(r.Findings) != 0 || !strings.Contains(fmt.Sprint(err), c.problem) {
			t.Errorf("%+v, %v, want the error %q", r.Findings, err, c.problem)
		}
	}
}

func TestAuditAcrossRestore(t *testing.T) {
	f := mergedLedger(t).feed(nil)
	old := f.key
	retired, err := sign.NewKey("test/0000000a", rand.NewChaCha8([32]byte{1}))
	testkit.NoError(t, err)
	next, rotation := rotate(t, retired)
	change := sign.Change{Origin: next.Origin(), Cluster: "d", Reason: sign.Restored,
		Former: sign.Former{Origin: "test", Size: 10}, Keys: []sign.Public{{Verifier: retired.Verifier()}}}
	restore, err := change.Sign(retired)
	testkit.NoError(t, err)
	declared := []string{restore, rotation}
	for _, c := range []struct {
		name          string
		seen          uint64
		isRewritten   bool
		given, signer *sign.Key
		changes       []string
		problem       string // a part of the error
		finding       Kind
	}{
		{name: "old key", seen: 5, given: old, signer: next, changes: declared, problem: "restored from the first 10 entries"},
		{name: "old key and a loss", seen: 20, given: old, signer: next, changes: declared, problem: "entries 10 to 19"},
		{name: "new key", seen: 5, given: next, signer: next, changes: declared},
		{name: "new key and a loss", seen: 20, given: next, signer: next, changes: declared, problem: "entries 10 to 19"},
		{name: "source from before the restore", seen: 5, given: next, signer: old, problem: "from before a"},
		{name: "undeclared key", seen: 5, given: old, signer: next, finding: KindCheckpoint},
		{name: "retired key", seen: 5, given: next, signer: retired, changes: declared, finding: KindCheckpoint},
		{name: "undeclared loss", seen: 20, given: next, signer: next, finding: KindHistory},
		{name: "fork in the kept entries", seen: 10, isRewritten: true, given: next, signer: next, changes: declared, finding: KindHistory},
	} {
		t.Run(c.name, func(t *testing.T) {
			f.key, f.size, f.changes = old, c.seen, nil
			a := New(nil, Options{Keys: []string{old.Verifier()}})
			requireClean(t, f.runAudit(a))
			state := a.State()
			if c.isRewritten {
				state.Pin.Root[0]++
			}
			f.key, f.size, f.changes = c.signer, 15, c.changes
			a = New(state, Options{Keys: []string{c.given.Verifier()}, Scratch: a.opts.Scratch})
			r, err := a.Feed(t.Context(), f)
			switch {
			case c.finding != "":
				wantKind(t, r, c.finding)
			case c.problem == "":
				if requireClean(t, r); err != nil || r.FormerOrigin != "test" {
					t.Errorf("former origin %q, %v", r.FormerOrigin, err)
				}
			case !r.Clean() || !strings.Contains(fmt.Sprint(err), c.problem) || a.State().Pin != state.Pin ||
				errors.Is(err, ErrEntriesLost) != (c.name == "new key and a loss"):
				t.Errorf("%+v, %v, want %q", r.Findings, err, c.problem)
			}
		})
	}
}
