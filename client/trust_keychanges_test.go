package client

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/sign"
)

func TestSigningKeyHandOver(t *testing.T) {
	ctx := context.Background()
	now := time.UnixMicro(1_700_000_000_000_000)
	a, b, d := ledgerKey(t, 1), ledgerKey(t, 2), ledgerKey(t, 3)
	var never time.Time
	soon, past := now.Add(time.Hour), now.Add(-time.Hour)
	toB := change(t, 1, []sign.Public{public(a, past), public(b, never)}, a, b)
	toD := change(t, 2, []sign.Public{public(b, soon), public(d, never)}, b, d)
	beside := change(t, 1, []sign.Public{public(a, never), public(b, never)}, a, b)
	for _, c := range []struct {
		name    string
		trusted *sign.Key
		changes []string
		signs   *sign.Key
		after   []*sign.Key // nil if the change is rejected
	}{
		{"to the next", a, []string{toB}, b, []*sign.Key{b}},
		{"to the one after it", a, []string{toB, toD}, d, []*sign.Key{b, d}},
		{"from the middle", b, []string{toB, toD}, d, []*sign.Key{b, d}},
		{"a leaked key that precedes the trusted key", b, []string{toB}, a, nil},
		{"a leaked key that was beside the one that is trusted", b, []string{beside}, a, nil},
		{"in the wrong order", a, []string{toD, toB}, d, nil},
		{"a statement of the new key alone", a, []string{change(t, 1, []sign.Public{public(b, never)}, b)}, b, nil},
		{"no trusted key signed the change", a, nil, b, nil},
		{"what cannot be read", a, []string{"hello", strings.Replace(toB, "after 1", "after 2", 1)}, b, nil},
	} {
		f, client, _ := signedFake(t, Options{Verifiers: []string{c.trusted.Verifier()}, Now: func() time.Time { return now }})
		f.signer.keys, f.signer.changes = []*sign.Key{c.signs}, c.changes
		_, err := client.Get(ctx, "k1", GetOptions{})
		if c.after == nil {
			var unsigned *UnsignedError
			if !errors.As(err, &unsigned) {
				t.Errorf("%s: %v", c.name, err)
			}
			continue
		}
		var want []string
		for _, k := range c.after {
			want = append(want, k.Verifier())
		}
		if got := client.Verifiers(); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: %v, trusted %v, want %v", c.name, err, got, want)
		}
	}
}

// A client must not follow a restored ledger, which may have lost entries.
func TestRestoredLedgerIsNotFollowed(t *testing.T) {
	f, c, a := signedFake(t, Options{})
	b, err := sign.NewKey(origin+"/1f3a99c0", strings.NewReader(strings.Repeat("restored", 8)))
	if err != nil {
		t.Fatal(err)
	}
	restored := sign.Change{Origin: b.Origin(), After: 1, Cluster: "d", Reason: sign.Restored, Former: sign.Former{Origin: origin, Size: 12},
		Keys: []sign.Public{public(b, time.Time{})}}
	text, err := restored.Sign(a, b)
	if err != nil {
		t.Fatal(err)
	}
	f.signer.changes = []string{text}
	f.tamper = replaceCheckpoint(resign(t, f.checkpoint(20), b))
	var unsigned *UnsignedError
	if _, err := c.Get(context.Background(), "k1", GetOptions{}); !errors.As(err, &unsigned) || !strings.Contains(err.Error(), "first 12 entries") {
		t.Error(err)
	}
}

func TestCheckpointFromBeforeRotationIsBehind(t *testing.T) {
	for _, isPinned := range []bool{false, true} {
		f, c, a := signedFake(t, Options{})
		b := ledgerKey(t, 7)
		size := uint64(len(f.leaves))
		delayed := resign(t, f.checkpoint(size), a)
		other, _, _ := signedFake(t, Options{})
		other.grow("forged", 1)
		forged := resign(t, other.checkpoint(size+1), a)
		f.grow("rotation", 2)
		f.signer.keys, f.signer.changes = []*sign.Key{b}, []string{change(t, 1, []sign.Public{public(b, time.Time{})}, a, b)}
		if isPinned {
			f.mustAccept(c)
		} else if err := c.followKeys(t.Context(), c.direct()); err != nil {
			t.Fatal(err)
		}
		if _, err := c.Accept(t.Context(), delayed); Refused(err) || !errors.As(err, new(*RollbackError)) {
			t.Errorf("pinned %t: delayed checkpoint: %v", isPinned, err)
		}
		if _, err := c.Accept(t.Context(), forged); !Refused(err) {
			t.Errorf("pinned %t: forged checkpoint: %v", isPinned, err)
		}
	}
}

func TestCheckpointRevealsThatItsSignerIsRetired(t *testing.T) {
	a, b, d := ledgerKey(t, 1), ledgerKey(t, 2), ledgerKey(t, 3)
	f, c, _ := signedFake(t, Options{})
	f.signer.keys = []*sign.Key{a, b}
	delayed := f.checkpoint(uint64(len(f.leaves)))
	p, err := c.FetchProof(t.Context(), f.all[0].Key, new(uint64))
	if err != nil {
		t.Fatal(err)
	}
	e, err := p.Check(Claim{Key: p.Key})
	if err != nil {
		t.Fatal(err)
	}
	f.grow("rotation", 1)
	f.signer.keys = []*sign.Key{d}
	f.signer.changes = []string{change(t, 1, []sign.Public{public(d, time.Time{})}, a, d)}
	if _, err := c.Accept(t.Context(), delayed); !errors.Is(err, errRetiredSigner) {
		t.Error(err)
	}
	if err := c.inclusion.acceptEvidence(t.Context(), c.direct(), e); err != nil || e.Checkpoint.Size != uint64(len(f.leaves)) {
		t.Errorf("the entry was not proven again: %v", err)
	}
}

type roundTripFunc func(*http.Request) (*http.Response, error)

func (f roundTripFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func TestReplicaFromBeforeRotationIsBehind(t *testing.T) {
	f, _, old := signedFake(t, Options{})
	lagging, current := f.checkpoint(uint64(len(f.leaves))), ledgerKey(t, 7)
	f.grow("rotation", 2)
	f.signer.keys = []*sign.Key{current}
	f.signer.changes = []string{
		change(t, 0, []sign.Public{public(old, time.Time{})}, old),
		change(t, 1, []sign.Public{public(current, time.Time{}), public(old, time.Unix(1, 0))}, old, current),
	}
	replica := roundTripFunc(func(r *http.Request) (*http.Response, error) {
		if r.URL.Path != "/checkpoint/key/changes" || r.URL.Query().Get("consistency") != "stale" {
			return http.DefaultTransport.RoundTrip(r)
		}
		w := httptest.NewRecorder()
		w.WriteString(`{"changes":[]}`)
		return w.Result(), nil
	})
	c := f.client(Options{Verifiers: []string{current.Verifier()}})
	c.opts.HTTPClient = &http.Client{Transport: replica}
	via := c.direct().locally(localRead{want: Consistency{Stale: true, MaxStaleness: time.Minute}})
	if _, err := c.checkpoints.accept(t.Context(), via, lagging); !errors.Is(err, errRetiredSigner) {
		t.Errorf("got %v, want a response that a rotation has overtaken", err)
	}
}
