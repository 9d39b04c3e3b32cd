package subject

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// memLedger is the replicated state of erasure, without entries.
type memLedger struct {
	mu       sync.Mutex
	state    *erasure.State
	statuses map[erasure.SubjectID]erasure.Status
	isCutOff bool
	used     []erasure.KeyID // by the entries
	scanned  int             // entries
}

func newMemLedger() *memLedger {
	return &memLedger{state: new(erasure.State), statuses: make(map[erasure.SubjectID]erasure.Status)}
}

// clone returns a copy that later changes do not reach.
func (l *memLedger) clone() *memLedger {
	return &memLedger{state: l.Erasure(), statuses: maps.Clone(l.statuses), used: slices.Clone(l.used)}
}

func (l *memLedger) Erasure() *erasure.State {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state
}

func (l *memLedger) SubjectStatus(id erasure.SubjectID) (erasure.Status, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.statuses[id], nil
}

func (l *memLedger) Barrier(context.Context) error {
	if l.isCutOff {
		return errors.New("no leader")
	}
	return nil
}

func (l *memLedger) ChangeErasure(_ context.Context, c erasure.Change) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	next, err := l.state.Apply(&c)
	if err == nil {
		l.state, l.statuses[c.Subject] = next, c.Status
	}
	if err == nil && c.Loss != nil {
		for _, marker := range c.Loss.Markers() {
			l.statuses[marker] = erasure.Status{}
		}
	}
	return err
}

func (l *memLedger) HasLossMarker(marker erasure.SubjectID) (bool, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, ok := l.statuses[marker]
	return ok, nil
}

func (l *memLedger) NextSeq() uint64 { return uint64(len(l.used)) }

func (l *memLedger) RootAt(size uint64) (merkle.Hash, error) {
	return sha256.Sum256(fmt.Append(nil, l.used[:size])), nil
}

func (l *memLedger) ScanSubjectKeys(_ context.Context, from uint64, visit func(erasure.KeyID) error) (uint64, error) {
	l.scanned++
	return from + 1, visit(l.used[from])
}

func masterKeys(t testing.TB, seeds ...byte) *MasterKeys {
	var file []byte
	for _, seed := range seeds {
		file = append(base64.StdEncoding.AppendEncode(file, append(make([]byte, 31), seed)), '\n')
	}
	m, err := ParseMasterKeys(file)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// A member is the Keys of one node.
type member struct {
	*Keys
	t testing.TB
}

func newMember(t testing.TB, l Ledger, objects objstore.Store, masterSeeds ...byte) member {
	if masterSeeds == nil {
		masterSeeds = []byte{1}
	}
	master := masterKeys(t, masterSeeds...)
	history, _ := l.(History)
	return member{New(Options{Ledger: l, Store: Store{Objects: objects, Master: func() *MasterKeys { return master }},
		Index: IndexOptions{history, vfs.NewMem(), "cache"}, Retry: objstore.Retry{Tries: 1}}), t}
}

// A storedValue is what the ledger has of a put of the key "k".
type storedValue struct {
	envelope   erasure.Envelope
	ciphertext []byte
}

func (m member) tryWrite(name, value string) (v storedValue, revision uint64, err error) {
	keys, revision, err := m.ForWrite(m.t.Context(), []string{name})
	if err != nil {
		return v, 0, err
	}
	envelope, ciphertext := keys[0].Encrypt([]byte("k"), "text/plain", []byte(value))
	v.envelope, _ = erasure.ParseEnvelope(envelope)
	v.ciphertext = ciphertext
	return v, revision, nil
}

func (m member) write(name, value string) storedValue {
	m.t.Helper()
	v, _, err := m.tryWrite(name, value)
	if err != nil {
		m.t.Fatal(err)
	}
	return v
}

func (m member) read(v storedValue) (string, error) {
	r := m.NewReader(false)
	p, err := r.Decrypt(m.t.Context(), []byte("k"), &v.envelope, v.ciphertext)
	return string(p.Value), err
}

func (m member) expect(v storedValue, want string) {
	m.t.Helper()
	if got, err := m.read(v); got != want || err != nil {
		m.t.Fatalf("read %q, %v; want %q", got, err, want)
	}
}

func (m member) expectErased(v storedValue) {
	m.t.Helper()
	if got, err := m.read(v); err != ErrErased {
		m.t.Fatalf("read %q, %v; want it erased", got, err)
	}
}

func (m member) erase(v storedValue) {
	m.t.Helper()
	if s, err := m.Erase(m.t.Context(), v.envelope.Key.Subject); err != nil || s.IsPending() {
		m.t.Fatalf("erase: %+v, %v", s, err)
	}
}

// hasKey reports whether the store has the key of v.
func (m member) hasKey(v storedValue) bool {
	_, err := m.store.objects.Head(m.t.Context(), keyObject(v.envelope.Key))
	return err == nil
}
