package httpapi

import (
	"context"
	"encoding/binary"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/ledger/prove"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

func (m *model) KeyChanges() ([]string, error) { return nil, nil }

func (m *model) ReplaceKey(context.Context, string, nodeapi.KeyReplacement) (nodeapi.ReplacedKey, error) {
	return nodeapi.ReplacedKey{}, &nodeapi.KeyElsewhereError{NodeID: 2, HTTPAddr: "10.0.0.2:8001"}
}

func TestDecodeReplacement(t *testing.T) {
	key, err := sign.NewKey("example.com/ledger", rand.NewChaCha8([32]byte{1}))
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
	if got := doRequest(New(Options{Backend: serving(&laggingMember{newModel(), "old"})}), "GET /checkpoint/key", ""); got.body != "new\n" {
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
		got := doRequest(New(Options{Backend: serving(backend)}), "GET /checkpoint/key", "")
		if got.status != tc.status || !strings.Contains(got.body, tc.body) {
			t.Errorf("%s: got %d %q, want %d %q", name, got.status, got.body, tc.status, tc.body)
		}
	}
}

// modelSigning is a model's signing state. A model does not sign unless a test gives it a key.
type signing struct {
	key          *sign.Key
	state        *sign.State // guarded by model.mu
	signRequests int         // checkpoints signed on request
	unavailable  bool        // no member can sign
}

// enableSigning gives the model a signing key and signs the current entries.
func (m *model) enableSigning(t testing.TB) *sign.Key {
	t.Helper()
	key, err := sign.NewKey("example.com/ledger", rand.NewChaCha8([32]byte{7}))
	if err != nil {
		t.Fatal(err)
	}
	m.mu.Lock()
	m.signing.key = key
	m.signing.state = &sign.State{Origin: key.Origin(), Keys: []sign.Public{{Verifier: key.Verifier()}}, Changes: 1}
	m.mu.Unlock()
	m.signCheckpoint()
	return key
}

// signCheckpoint publishes a checkpoint of all entries.
func (m *model) signCheckpoint() {
	m.mu.Lock()
	defer m.mu.Unlock()
	next := *m.signing.state
	c := tlog.Checkpoint{Origin: next.Origin, Size: uint64(len(m.log))}
	c.Root, _ = merkle.RootAt(c.Size, m.subtreeHash) // all subtrees exist
	note, err := sign.Checkpoint(&c, m.signing.key)
	if err != nil {
		panic("model: " + err.Error())
	}
	next.Newest = sign.Signed{Checkpoint: c, Note: note}
	next.Shown = next.Newest
	m.signing.state = &next
}

func (m *model) Signing() *sign.State {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.signing.state
}

func (m *model) Covering(_ context.Context, size uint64) (sign.Signed, error) {
	if m.signing.key == nil || m.signing.unavailable {
		return sign.Signed{}, sign.ErrNoSigner
	}
	if m.Signing().Shown.Size < size {
		m.signing.signRequests++
		m.signCheckpoint()
	}
	return m.Signing().Shown, nil
}

// noCheckpoint is a prove.Cover that returns no signature.
func (m *model) noCheckpoint(uint64) (sign.Signed, error) { return sign.Signed{}, nil }

func (m *model) TileHashes(t merkle.Tile) ([]merkle.Hash, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if merkle.TileWidthAt(t.Level, t.Index, uint64(len(m.log))) < t.Width {
		return nil, merkle.ErrRange
	}
	out := make([]merkle.Hash, t.Width)
	for i := range out {
		out[i], _ = m.subtreeHash(uint(merkle.TileHeight*t.Level), t.Index*merkle.TileWidth+uint64(i))
	}
	return out, nil
}

func (m *model) AppendBundle(dst []byte, index uint64, width int) ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if merkle.TileWidthAt(0, index, uint64(len(m.log))) < width {
		return nil, merkle.ErrRange
	}
	for _, e := range m.log[index*merkle.TileWidth:][:width] {
		record, err := tlog.AppendRecord(nil, &e.Record)
		if err != nil {
			return nil, err
		}
		dst = append(binary.BigEndian.AppendUint16(dst, uint16(len(record))), record...)
	}
	return dst, nil
}

var _ prove.Cover = (*model)(nil).noCheckpoint

// TestSigningStatus checks that /health reports signing problems and the known state of the
// witnesses.
func TestSigningStatus(t *testing.T) {
	r := newTestServer(t, nil)
	if p := r.get("/health").wantStatus(t, 200); strings.Contains(p.body, "signing") {
		t.Errorf("a ledger without a signing key reports signing status: %s", p.body)
	}
	s := nodeapi.SigningStatus{Origin: "example.com/ledger", HasKey: true, Signed: 9, Shown: 7, Witnesses: []nodeapi.WitnessStatus{
		{Name: "w1", Cosigned: 7, CosignedAt: time.Unix(1_790_000_000, 0)}, {Name: "w2", Problem: "it does not answer"}}}
	r.model.signatures = s
	const want = `"signing":{"origin":"example.com/ledger","has_key":true,"signed":9,"published":7,"witnesses":[` +
		`{"name":"w1","cosigned":7,"cosigned_at":"2026-09-21T14:13:20Z"},{"name":"w2","cosigned":0,"problem":"it does not answer","runbook":"docs/runbook.md#checkpoints-are-not-signed"}]}`
	for _, target := range []string{"/health", "/metrics"} {
		if p := r.get(target).wantStatus(t, 200); !strings.Contains(p.body, want) || strings.Contains(p.body, "degraded") {
			t.Errorf("%s: %s", target, p.body)
		}
	}
	s.Warning = "w2 has cosigned other entries"
	r.model.signatures = s
	if p := r.get("/health").wantStatus(t, 200); !strings.Contains(p.body, `"status":"degraded"`) || !strings.Contains(p.body, `"detail":"w2 has`) {
		t.Error(p.body)
	}
}
