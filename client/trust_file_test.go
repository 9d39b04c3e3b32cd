package client

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/sign"
)

func storedState(t *testing.T, file string) trust.State {
	t.Helper()
	s, err := trust.Load(file)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// acceptNewest passes the fake's newest checkpoint to c.
func (f *fake) acceptNewest(c *Client) error {
	_, err := c.Accept(f.t.Context(), f.checkpoint(uint64(len(f.leaves))))
	return err
}

func (f *fake) mustAccept(c *Client) {
	f.t.Helper()
	if err := f.acceptNewest(c); err != nil {
		f.t.Fatal(err)
	}
}

func TestStateFileBindsLaterClients(t *testing.T) {
	file := filepath.Join(t.TempDir(), "state")
	f, c, key := signedFake(t, Options{StateFile: file})
	fork, early, _ := signedFake(t, Options{StateFile: file}) // opened before the file exists
	f.grow("one", 2)
	fork.grow("other", 3)
	f.mustAccept(c)
	later := fork.client(Options{StateFile: file, MaxAge: time.Hour})
	if !slices.Equal(later.Verifiers(), []string{key.Verifier()}) || later.PinNote() != c.PinNote() {
		t.Errorf("loaded %v, %q", later.Verifiers(), later.PinNote())
	}
	repinned := fork.client(Options{StateFile: file})
	repinned.SetPin(fork.pinAt(1))
	for name, c := range map[string]*Client{"later": later, "concurrent": early, "SetPin": repinned,
		"Options.Pin": fork.client(Options{StateFile: file, Pin: fork.pinAt(1)})} {
		for range 2 {
			if err := fork.acceptNewest(c); !errors.As(err, new(*ForkError)) {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
	if got := storedState(t, file).Pin.Note; got != c.PinNote() {
		t.Errorf("the file moved to %q", got)
	}
}

func TestSharedStateFileRevealsRollback(t *testing.T) {
	file := filepath.Join(t.TempDir(), "state")
	current, writer, _ := signedFake(t, Options{StateFile: file})
	rolledBack, reader, _ := signedFake(t, Options{StateFile: file})
	rolledBack.mustAccept(reader)
	rolledBack.mustAccept(reader)
	current.grow("later", 2)
	current.mustAccept(writer)
	for range 2 {
		if err := rolledBack.acceptNewest(reader); !errors.As(err, new(*RollbackError)) {
			t.Errorf("the reader's own pin gives %v", err)
		}
	}
}

func TestStateFileNeverMovesBack(t *testing.T) {
	file := filepath.Join(t.TempDir(), "state")
	f, _, key := signedFake(t, Options{})
	f.grow("more", 8)
	size := uint64(len(f.leaves))
	o := Options{Verifiers: []string{key.Verifier()}, StateFile: file}
	slow := f.client(o)
	var all sync.WaitGroup
	for behind := range uint64(8) {
		c, note := f.client(o), f.checkpoint(size-behind)
		all.Go(func() {
			if _, err := c.Accept(t.Context(), note); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	if _, err := slow.Accept(t.Context(), f.checkpoint(1)); err != nil || slow.Pin().Size != size || storedState(t, file).Pin.Size != size {
		t.Errorf("%v, pinned %d, stored %d, want %d", err, slow.Pin().Size, storedState(t, file).Pin.Size, size)
	}
}

func TestUnusableStateFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "missing", "state")
	f, c, _ := signedFake(t, Options{StateFile: file})
	for range 2 {
		if err := f.acceptNewest(c); !errors.Is(err, ErrStateNotSaved) || Refused(err) {
			t.Error(err)
		}
	}
	if err := os.Mkdir(filepath.Dir(file), 0o700); err != nil {
		t.Fatal(err)
	}
	f.mustAccept(c)
	if err := os.Truncate(file, 0); err != nil {
		t.Fatal(err)
	}
	if _, err := New(nil, Options{StateFile: file}); err == nil {
		t.Error("an empty file was accepted")
	}
}

func TestRetiredKeyIsRejected(t *testing.T) {
	a, b, d := ledgerKey(t, 1), ledgerKey(t, 2), ledgerKey(t, 3)
	start := time.Unix(1_700_000_000, 0)
	var never time.Time
	toB := change(t, 1, []sign.Public{public(b, never), public(a, start.Add(time.Hour))}, a, b)
	toD := change(t, 2, []sign.Public{public(d, never)}, b, d)
	for _, tc := range []struct {
		name           string
		given, signers []*sign.Key
		changes        []string
		later          time.Duration
	}{
		{"the overlap ended", []*sign.Key{a}, []*sign.Key{a, b}, []string{toB}, 2 * time.Hour},
		{"both keys were given", []*sign.Key{a, b}, []*sign.Key{a, b}, []string{toB}, 2 * time.Hour},
		{"both were given after the overlap", []*sign.Key{a, b}, []*sign.Key{b}, []string{toB}, 2 * time.Hour},
		{"a later rotation ended the overlap", []*sign.Key{a}, []*sign.Key{d}, []string{toB, toD}, 0},
	} {
		t.Run(tc.name, func(t *testing.T) {
			now := start
			o := Options{StateFile: filepath.Join(t.TempDir(), "state"), Now: func() time.Time { return now }}
			for _, k := range tc.given {
				o.Verifiers = append(o.Verifiers, k.Verifier())
			}
			f, c, _ := signedFake(t, o)
			idle := f.client(o)
			f.signer.keys, f.signer.changes = tc.signers, tc.changes
			f.mustAccept(c)

			now = now.Add(tc.later)
			f.grow("forged", 1)
			f.signer.keys, f.signer.changes = []*sign.Key{a}, nil
			clients := map[string]*Client{"same": c, "concurrent": idle, "restarted": f.client(o)}
			o.Verifiers = []string{a.Verifier()}
			clients["given the retired key"] = f.client(o)
			for name, c := range clients {
				if err := f.acceptNewest(c); !errors.As(err, new(*UnsignedError)) {
					t.Errorf("%s: %v", name, err)
				}
			}
			if storedState(t, o.StateFile).Pin.Size == uint64(len(f.leaves)) {
				t.Error("the forged checkpoint was stored")
			}
		})
	}
}

func TestRestoreMustKeepPinnedEntries(t *testing.T) {
	for _, tc := range []struct {
		pinned  string // origin
		kept    int    // of the two newest pinned entries
		written int
	}{{origin, 2, 0}, {origin, 2, 3}, {origin + "/aaaaaaaa", 2, 1}, {origin, 1, 0}, {origin, 1, 1}, {origin, 0, 5}} {
		before, _, _ := signedFake(t, Options{})
		before.grow("old", 2)
		pin := before.pinAt(uint64(len(before.leaves)))
		pin.Origin = tc.pinned
		f, _, _ := signedFake(t, Options{})
		f.grow("old", tc.kept)
		f.grow("new", tc.written)
		key, err := sign.NewKey(origin+"/1f3a99c0", strings.NewReader(strings.Repeat("restored", 8)))
		if err != nil {
			t.Fatal(err)
		}
		f.signer.keys = []*sign.Key{key}
		c := f.client(Options{Verifiers: []string{key.Verifier()}, Pin: pin})
		err = f.acceptNewest(c)
		if tc.kept == 2 && (err != nil || c.Pin().Origin != key.Origin()) || tc.kept < 2 && (!errors.As(err, new(*ForkError)) || c.Pin() != pin) {
			t.Errorf("%+v: %v, pinned %+v", tc, err, c.Pin())
		}
	}
}

func TestStateFileRemembersFailover(t *testing.T) {
	p, file := part(t), filepath.Join(t.TempDir(), "state")
	o := Options{Verifiers: []string{p.old.Verifier()}, StateFile: file}
	p.survivors.mustAccept(p.survivors.client(o))
	if err := p.lost.acceptNewest(p.lost.client(o)); !errors.As(err, new(*EndedError)) {
		t.Errorf("the lost region: %v", err)
	}
	p.survivors.grow("new", 1)
	p.survivors.signer.changes = nil
	p.survivors.mustAccept(p.survivors.client(o))
}

// C2SP signed-note requires verifiers to accept 16 signatures and to ignore unknown ones.
func TestLargeUnknownSignatures(t *testing.T) {
	f, c, key := signedFake(t, Options{})
	var lines string
	for i := range 15 {
		lines += "— witness" + string(rune('a'+i)) + " " + strings.Repeat("AAAA", 8<<10/3) + "\n"
	}
	f.tamper = func(path string, doc map[string]any) {
		if strings.HasPrefix(path, "/verify/") {
			ledgerOf(doc)["checkpoint"] = ledgerOf(doc)["checkpoint"].(string) + lines
		}
	}
	e, err := c.Verify(t.Context(), "k1", VerifyOptions{})
	if err != nil {
		t.Fatal(err)
	}
	text, err := e.Portable()
	if err == nil {
		_, err = CheckPortable(text, key.Verifier())
	}
	file := filepath.Join(t.TempDir(), "state")
	if err = errors.Join(err, c.SaveState(t.Context(), file), c.LoadState(file)); err != nil {
		t.Error(err)
	}
}
