package subject

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

func newMemStore() *objstore.Mem { return objstore.NewMem(objstore.MemOptions{}) }

func TestValuesAreBoundToTheirEntries(t *testing.T) {
	k := &Key{ID: erasure.KeyID{Generation: 1}, Name: "alice", secret: newSecret()}
	text, ciphertext := k.Encrypt([]byte("k"), "text/plain", []byte("a value"))
	e, _ := erasure.ParseEnvelope(text)
	if p, err := k.Decrypt([]byte("k"), &e, ciphertext); err != nil || len(ciphertext) != 7 || !e.Matches(&p.Salt, "alice", []byte("a value")) {
		t.Fatalf("decrypted %+v, %v", p, err)
	}
	otherType, otherCommitment := e, e
	otherType.ContentType, otherCommitment.Commitment[0] = "text/html", e.Commitment[0]^1
	for name, decrypt := range map[string]func() (Plaintext, error){
		"entry key":    func() (Plaintext, error) { return k.Decrypt([]byte("l"), &e, ciphertext) },
		"content type": func() (Plaintext, error) { return k.Decrypt([]byte("k"), &otherType, ciphertext) },
		"commitment":   func() (Plaintext, error) { return k.Decrypt([]byte("k"), &otherCommitment, ciphertext) },
		"ciphertext":   func() (Plaintext, error) { return k.Decrypt([]byte("k"), &e, ciphertext[1:]) },
	} {
		if _, err := decrypt(); !errors.Is(err, ErrCorrupt) {
			t.Errorf("another %s: %v", name, err)
		}
	}
}

func TestErasure(t *testing.T) {
	l, objects := newMemLedger(), newMemStore()
	a, b := newMember(t, l, objects), newMember(t, l, objects)
	old, other := a.write("alice", "1"), a.write("bob", "2")
	if b.write("alice", "1").envelope.Key != old.envelope.Key {
		t.Error("the second member did not use the existing key")
	}
	id := old.envelope.Key.Subject
	if _, err := a.Erase(t.Context(), erasure.SubjectID{1}); err != ErrUnknown {
		t.Errorf("an unknown subject: %v", err)
	}
	a.SetHold(t.Context(), id, true)
	if _, err := a.Erase(t.Context(), id); err != ErrHold {
		t.Errorf("under a hold: %v", err)
	}
	b.expect(old, "1")
	a.SetHold(t.Context(), id, false)
	a.erase(old)
	b.expectErased(old)
	b.expect(other, "2")
	a.expect(b.write("alice", "3"), "3")
	if a.hasKey(old) {
		t.Error("the store still has the key")
	}
}

func TestCutOffMemberIgnoresItsCache(t *testing.T) {
	l, objects := newMemLedger(), newMemStore()
	a := newMember(t, l, objects)
	v := a.write("alice", "1")
	behind := l.clone()
	b := newMember(t, behind, objects)
	b.expect(v, "1")
	behind.isCutOff = true
	b.expect(v, "1")
	a.erase(v)
	_, err := b.read(v)
	if missing, ok := errors.AsType[*MissingKeyError](err); !ok || !missing.IsDestroyed || b.Cached() != 1 {
		t.Fatalf("got %v with %d cached subjects", err, b.Cached())
	}
}

func TestWritesRaceWithErasures(t *testing.T) {
	l, objects := newMemLedger(), newMemStore()
	eraser := newMember(t, l, objects)
	first := eraser.write("alice", "1")
	var writers sync.WaitGroup
	written := make([][]storedValue, 4)
	for i := range written {
		m := newMember(t, l, objects)
		writers.Go(func() {
			for range 200 {
				// Even a write that is then rejected leaves its ciphertext in the log.
				if v, _, err := m.tryWrite("alice", "1"); err == nil {
					written[i] = append(written[i], v)
				}
			}
		})
	}
	for range 50 {
		eraser.erase(first)
	}
	writers.Wait()
	status, _ := l.SubjectStatus(first.envelope.Key.Subject)
	for _, values := range written {
		for _, v := range values {
			if !status.IsErased(v.envelope.Key) {
				eraser.expect(v, "1")
			} else if eraser.hasKey(v) {
				t.Fatalf("the erased key %+v is still in the store", v.envelope.Key)
			}
		}
	}
}

func TestWrongStoreErasesNothing(t *testing.T) {
	l := newMemLedger()
	v := newMember(t, l, newMemStore()).write("alice", "1")
	foreign := newMemStore()
	newMember(t, newMemLedger(), foreign).write("alice", "1")
	for name, objects := range map[string]objstore.Store{"empty": newMemStore(), "foreign": foreign} {
		m := newMember(t, l, objects)
		_, readErr := m.read(v)
		_, _, writeErr := m.tryWrite("alice", "2")
		_, eraseErr := m.Erase(t.Context(), v.envelope.Key.Subject)
		for _, err := range []error{readErr, writeErr, eraseErr} {
			if !errors.As(err, new(*StoreError)) {
				t.Errorf("%s store: %v", name, err)
			}
		}
	}
}

func TestRotation(t *testing.T) {
	l, objects := newMemLedger(), newMemStore()
	before := newMember(t, l, objects, 1)
	old := before.write("alice", "1")
	both := newMember(t, l, objects, 2, 1)
	if version, err := both.RotateMaster(t.Context()); version != 2 || err != nil {
		t.Fatal(version, err)
	}
	after := newMember(t, l, objects, 2)
	after.expect(old, "1")
	after.expect(both.write("bob", "2"), "2")
	if _, _, err := before.tryWrite("carol", "3"); !errors.Is(err, errWrongMaster) {
		t.Errorf("a member with only the old master key: %v", err)
	}
}

func backUp(t *testing.T, m member) (objects []Object) {
	for o, err := range m.Backup(t.Context()) {
		if err != nil || bytes.Contains(o.Content, []byte("alice")) {
			t.Fatal(o.Name, err)
		}
		objects = append(objects, o)
	}
	return objects
}

func TestRestoresReplayErasures(t *testing.T) {
	l, objects := newMemLedger(), newMemStore()
	m := newMember(t, l, objects)
	erased, kept := m.write("alice", "1"), m.write("bob", "2")
	backup, oldLedger := backUp(t, m), l.clone()
	m.erase(erased)

	restored := newMember(t, l, newMemStore())
	for _, o := range backup {
		if _, err := restored.Restore(t.Context(), o); err != nil {
			t.Fatal(err)
		}
	}
	if restored.expect(kept, "2"); restored.hasKey(erased) {
		t.Error("a restore brought back an erased key")
	}
	for _, o := range backup { // as by copying files
		restored.store.put(t.Context(), o.Name, o.Content)
	}
	if r, err := restored.Sweep(t.Context()); err != nil || r != (SweepResult{Live: 1, Destroyed: 1}) || restored.hasKey(erased) {
		t.Errorf("a sweep of the old store: %+v, %v", r, err)
	}

	behind := newMember(t, oldLedger, objects)
	later := behind.write("alice", "3")
	if r, err := behind.Sweep(t.Context()); err != nil || r != (SweepResult{Live: 2, Recorded: 1}) {
		t.Errorf("a sweep by the old ledger: %+v, %v", r, err)
	}
	behind.expectErased(erased)
	behind.expect(later, "3")
}

func TestParseMasterKeys(t *testing.T) {
	key := strings.Repeat("/", 42) + "8="
	for file, want := range map[string]string{
		"\ufeff# new\r\n" + key + "\r\n\r\n": "", strings.Repeat("_", 42) + "8": "",
		"": "no key", "a secret!": "not base64", strings.Repeat("0f", 32): "hexadecimal", key + "\nAAAA": "line 2 has 3 bytes",
	} {
		if _, err := ParseMasterKeys([]byte(file)); (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: %v", file, err)
		}
	}
}

func BenchmarkValue(b *testing.B) {
	m := newMember(b, newMemLedger(), newMemStore())
	value := strings.Repeat("x", 100)
	v := m.write("alice", value)
	b.Run("write", func(b *testing.B) {
		for b.Loop() {
			m.write("alice", value)
		}
	})
	b.Run("read", func(b *testing.B) {
		for b.Loop() {
			r := m.NewReader(true)
			r.Decrypt(b.Context(), []byte("k"), &v.envelope, v.ciphertext)
		}
	})
}

// newPartialMember returns a member that has got only one line of its master key file.
func newPartialMember(t *testing.T, l Ledger, objects objstore.Store, seed byte, isFirst bool) member {
	m, master := newMember(t, l, objects), masterKeys(t, seed).AsPartial(nil, isFirst)
	m.master = func() *MasterKeys { return master }
	return m
}

func TestOnlyFirstMasterKeyWraps(t *testing.T) {
	l, objects := newMemLedger(), newMemStore()
	m := newPartialMember(t, l, objects, 1, false)
	if _, _, err := m.tryWrite("alice", "1"); !errors.Is(err, errNoFirstMaster) {
		t.Errorf("the first write: %v", err)
	}
	m.expect(newPartialMember(t, l, objects, 1, true).write("alice", "1"), "1")
	m.erase(m.write("bob", "2"))
	if _, err := m.RotateMaster(t.Context()); !errors.Is(err, errNoFirstMaster) {
		t.Errorf("a rotation: %v", err)
	}
}

func TestMissingMasterKeyIsNoLoss(t *testing.T) {
	l, objects := newMemLedger(), newMemStore()
	complete := newMember(t, l, objects, 1)
	v := complete.write("alice", "1")
	m := newPartialMember(t, l, objects, 2, true)
	_, readErr := m.read(v)
	_, lossErr := m.RecordLoss(t.Context(), LossOptions{MayReplaceStore: true})
	probeErr := complete.WithProbe(t.Context(), func(p *Probe) error {
		_, err := m.ReadProbe(t.Context(), p.Name)
		return err
	})
	for i, err := range []error{readErr, lossErr, probeErr, m.CheckOpens(t.Context(), l.Erasure().Store)} {
		if !errors.Is(err, ErrNoMaster) {
			t.Errorf("call %d: %v", i, err)
		}
	}
}
