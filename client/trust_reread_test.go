package client

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
)

func writeKeyFile(t *testing.T, name string, keys ...*sign.Key) {
	t.Helper()
	var text string
	for _, key := range keys {
		text += key.Verifier() + "\n"
	}
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// connectTo returns a client with one endpoint for each handler. It does not wait between rounds.
func connectTo(t *testing.T, o Options, handlers ...http.Handler) *Client {
	t.Helper()
	var endpoints []string
	for _, handler := range handlers {
		server := httptest.NewServer(handler)
		t.Cleanup(server.Close)
		endpoints = append(endpoints, server.URL)
	}
	o.Sleep = func(ctx context.Context, _ time.Duration) error { return ctx.Err() }
	c, err := New(endpoints, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.CloseIdleConnections)
	return c
}

// followFailover returns a client that has followed a failover. Its second endpoint is outdated.
func followFailover(t *testing.T, p *failedOver, o Options) *Client {
	t.Helper()
	survivors := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isRestored := len(p.survivors.signer.changes) > 1; !isRestored {
			w.Header().Set("X-Scribe-Generation", "1")
		}
		p.survivors.ServeHTTP(w, r)
	})
	c := connectTo(t, o, survivors, p.lost)
	if _, err := c.Checkpoint(t.Context()); err != nil {
		t.Fatal(err)
	}
	return c
}

func (f *fake) restore() *sign.Key {
	return f.failOver(func(c *sign.Change) { c.Former.Root = merkle.Hash{} })
}

func TestOnlyTheKeyOfARestoreForgetsGenerations(t *testing.T) {
	p, file := part(t), filepath.Join(t.TempDir(), "key")
	writeKeyFile(t, file, p.old)
	c := followFailover(t, p, Options{VerifierFiles: []string{file}})
	writeKeyFile(t, file, p.next)
	if err := c.checkGeneration(1); !errors.Is(err, ErrOutdated) {
		t.Errorf("with the key of the failover: %v", err)
	}
	writeKeyFile(t, file, p.survivors.restore())
	if err := c.checkGeneration(1); err != nil {
		t.Errorf("with the key of a restore: %v", err)
	}
}

func TestStoredKeyOfARestoreForgetsGenerations(t *testing.T) {
	p, file := part(t), filepath.Join(t.TempDir(), "state")
	p.survivors.mustAccept(p.survivors.client(Options{Verifiers: []string{p.old.Verifier()}, StateFile: file}))
	c := followFailover(t, p, Options{StateFile: file})
	key := p.survivors.restore()
	p.survivors.mustAccept(p.survivors.client(Options{Verifiers: []string{key.Verifier()}, StateFile: file}))
	if err := c.SaveState(t.Context(), file); err != nil {
		t.Fatal(err)
	}
	if err := c.checkGeneration(1); err != nil {
		t.Error(err)
	}
}

func TestAcceptedLossHidesNoFork(t *testing.T) {
	for _, kept := range []int{0, 3} {
		forked, _, old := signedFake(t, Options{})
		honest, _, _ := signedFake(t, Options{})
		forked.grow("forked", 1)
		honest.grow("honest", kept)
		honest.failOver(nil, old)

		var warning string
		o := Options{Verifiers: []string{old.Verifier()}, StateFile: filepath.Join(t.TempDir(), "state")}
		o.Hint = func(text string) { warning = text }
		running := honest.client(o)
		forked.mustAccept(running)
		note := running.PinNote()
		if err := os.Remove(o.StateFile); err != nil {
			t.Fatal(err)
		}
		if _, err := honest.client(o).AcceptLoss(t.Context()); err != nil {
			t.Fatal(err)
		}

		err := honest.acceptNewest(running)
		if kept > 0 && (!errors.As(err, new(*ForkError)) || running.PinNote() != note) {
			t.Errorf("a pin before the end: %v, pin %v", err, running.Pin())
		}
		if kept == 0 && (err != nil || !strings.Contains(warning, strconv.Quote(note))) {
			t.Errorf("a pin after the end: %v, warning %q", err, warning)
		}
	}
}

func TestKeyOfAnEarlierPinStaysRetired(t *testing.T) {
	f, _, lost := signedFake(t, Options{})
	next, file := ledgerKey(t, 2), filepath.Join(t.TempDir(), "key")
	writeKeyFile(t, file, lost, next)
	c := f.client(Options{VerifierFiles: []string{file}})
	f.mustAccept(c)
	f.signer.keys = []*sign.Key{next}
	f.grow("new", 1)
	f.mustAccept(c)
	for _, keys := range [][]*sign.Key{{next}, {lost, next}} {
		writeKeyFile(t, file, keys...)
		c.checkpoints.reread()
		if got := c.Verifiers(); !slices.Equal(got, []string{next.Verifier()}) {
			t.Errorf("with %d keys in the file: trusts %q", len(keys), got)
		}
	}
}

func TestStaleMemberMasksNoError(t *testing.T) {
	const advice = "accept any loss"
	for _, row := range []struct {
		name       string
		method     string // of the requests that the second endpoint rejects
		status     int
		code       Code
		isHeldBack bool
		rejections int32
	}{
		{"an unavailable write", http.MethodPut, 503, CodeNoLeader, false, 2},
		{"an unavailable check", http.MethodGet, 503, CodeNoLeader, true, 2},
		{"an unauthorized check", http.MethodGet, 401, CodeUnauthenticated, false, 1},
	} {
		f, _, key := signedFake(t, Options{})
		stale, _, _ := signedFake(t, Options{})
		stale.signer.keys = []*sign.Key{ledgerKey(t, 2)}
		var rejections atomic.Int32
		failing := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method != row.method {
				f.ServeHTTP(w, r)
				return
			}
			rejections.Add(1)
			f.problem(w, row.status, string(row.code), nil)
		})
		c := connectTo(t, Options{Verifiers: []string{key.Verifier()}, Rounds: 2}, stale, failing)
		if _, err := c.Checkpoint(t.Context()); !Refused(err) {
			t.Fatal(err)
		}
		_, err := c.do(t.Context(), &call{method: http.MethodPut, target: "/v1/kv/a", change: true, isProven: true})
		isHeldBack := errors.Is(err, ErrNoTrustedEndpoint)
		if !IsCode(err, row.code) || isHeldBack != row.isHeldBack || strings.Contains(err.Error(), advice) {
			t.Errorf("%s: %v", row.name, err)
		}
		if got := rejections.Load(); got != row.rejections {
			t.Errorf("%s: %d rejections, want %d", row.name, got, row.rejections)
		}
	}
}
