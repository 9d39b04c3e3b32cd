package httpapi

import (
	"context"
	"crypto/rand"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/sign"
)

func (m *model) KeyChanges() ([]string, error) { return nil, nil }

func (m *model) ReplaceKey(context.Context, string, nodeapi.KeyReplacement) (nodeapi.ReplacedKey, error) {
	return nodeapi.ReplacedKey{}, &nodeapi.KeyElsewhereError{NodeID: 2, HTTPAddr: "10.0.0.2:8001"}
}

func TestDecodeReplacement(t *testing.T) {
	key, err := sign.NewKey("example.com/ledger", rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	for body, want := range map[string]nodeapi.KeyReplacement{
		``:                             {KeepOld: 24 * time.Hour},
		`{"overlap":"0s","lost":true}`: {Lost: true},
		`{"overlap":"1h","key":"` + key.Verifier() + `\n"}`: {KeepOld: time.Hour, Key: key.Verifier()},
		`{"replaces":"` + key.Verifier() + `"}`:             {KeepOld: 24 * time.Hour, Replaces: key.Verifier()},
	} {
		if got, err := decodeReplacement([]byte(body)); err != nil || got != want {
			t.Errorf("%s is read as %+v: %v", body, got, err)
		}
	}
	for _, body := range []string{`{"overlap":"-1h"}`, `{"Lost":true}`, `{"lost":true,"lost":false}`, `{} {}`, `[]`, `{"key":""}`,
		`{"key":"` + key.Secret() + `"}`, `{"replaces":"` + key.Secret() + `"}`} {
		if _, err := decodeReplacement([]byte(body)); err == nil || strings.Contains(err.Error(), "PRIVATE") {
			t.Errorf("%s: %v", body, err)
		}
	}
}

// laggingMember learns of a new signing key at its next barrier.
type laggingMember struct {
	*model
	key string
}

func (b *laggingMember) Signing() *sign.State {
	return &sign.State{Cluster: b.Status().ClusterID, Keys: []sign.Public{{Verifier: b.key}}}
}

func (b *laggingMember) Barrier(context.Context) error {
	b.key = "new"
	return nil
}

func TestLaggingMemberShowsTheNewKey(t *testing.T) {
	if got := doRequest(New(Options{Backend: Always(&laggingMember{newModel(), "old"})}), "GET /checkpoint/key", ""); got.body != "new\n" {
		t.Errorf("status %d: %s", got.status, got.body)
	}
}

// restoredMember has the signing key of the former cluster until Covering installs next.
type restoredMember struct {
	*model
	state, next *sign.State
	err         error // returned by Covering
}

func (b *restoredMember) Signing() *sign.State { return b.state }

func (b *restoredMember) Covering(context.Context, uint64) (sign.Signed, error) {
	b.state = b.next
	return sign.Signed{}, b.err
}

func TestRestoredMemberWaitsForItsOwnKey(t *testing.T) {
	m := newModel()
	inherited := &sign.State{Cluster: "former", Keys: []sign.Public{{Verifier: "old"}}}
	own := &sign.State{Cluster: m.Status().ClusterID, Keys: []sign.Public{{Verifier: "new"}}}
	for name, tc := range map[string]struct {
		next   *sign.State
		err    error
		status int
		body   string
	}{
		"the key arrives":              {own, nil, 200, "new\n"},
		"witnesses still need the key": {own, sign.ErrNoSigner, 200, "new\n"},
		"no member can generate a key": {inherited, sign.ErrNoSigner, 503, `"no_signer"`},
		"an archive reader":            {inherited, nil, 200, "old\n"},
	} {
		backend := &restoredMember{m, inherited, tc.next, tc.err}
		got := doRequest(New(Options{Backend: Always(backend)}), "GET /checkpoint/key", "")
		if got.status != tc.status || !strings.Contains(got.body, tc.body) {
			t.Errorf("%s: got %d %q, want %d %q", name, got.status, got.body, tc.status, tc.body)
		}
	}
}
