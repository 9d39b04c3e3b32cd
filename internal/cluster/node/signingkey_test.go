package node

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/vfs"
)

// withMemoryKeys lets a node generate and accept signing keys, which it keeps only in memory.
func withMemoryKeys(o *Options) { o.Signing.Store = func(*sign.Key) error { return nil } }

// signedBy returns the verifier keys that have signed a checkpoint of the whole ledger.
func signedBy(t *testing.T, n *Node) (keys []string) {
	t.Helper()
	s, err := n.Covering(t.Context(), n.ledger.NextSeq())
	if err != nil {
		t.Fatal(err)
	}
	for _, k := range n.ledger.Signing().Keys {
		if _, err := sign.Open(s.Note, k.Verifier); err == nil {
			keys = append(keys, k.Verifier)
		}
	}
	return keys
}

// awaitSigningKey waits until the ledger has its first signing key on all nodes.
func awaitSigningKey(t *testing.T, nodes ...*Node) *sign.State {
	t.Helper()
	for _, n := range nodes {
		for late := time.Now().Add(20 * time.Second); n.ledger.Signing() == nil; <-time.After(time.Millisecond) {
			if time.Now().After(late) {
				t.Fatalf("node %d: %+v", n.opts.NodeID, n.SigningStatus())
			}
		}
	}
	return nodes[0].ledger.Signing()
}

// TestReplaceKey checks that both signing keys sign for the requested period, that the rotation is
// an entry signed by the previous key, and that concurrent rotations all succeed.
func TestReplaceKey(t *testing.T) {
	opts := testOptions(vfs.NewMem())
	withMemoryKeys(&opts)
	n := openNode(t, opts)
	defer n.Close()
	first := awaitSigningKey(t, n).Keys[0].Verifier
	replace := func(r nodeapi.KeyReplacement) (nodeapi.ReplacedKey, error) {
		return n.ReplaceKey(t.Context(), "root", r)
	}

	out, err := replace(nodeapi.KeyReplacement{KeepOld: time.Hour})
	if err != nil || out.Seq != 0 || time.Until(out.PreviousUntil).Round(time.Minute) != time.Hour {
		t.Fatalf("%+v, %v", out, err)
	}
	if by := signedBy(t, n); !slices.Equal(by, []string{out.Key, first}) {
		t.Errorf("signed by %v, want %s and %s", by, out.Key, first)
	}
	changes, err := n.ledger.KeyChanges()
	if err != nil || len(changes) != 1 {
		t.Fatal(changes, err)
	}
	if c, signed, err := sign.ParseChange(changes[0], first); err != nil || !slices.Contains(signed, first) || c.Reason != sign.Replaced {
		t.Errorf("%+v, signed by %v, %v", c, signed, err)
	}
	// The ledger's own entries do not prevent the prefix from being reserved.
	if err := n.ChangeKeys(t.Context(), "", func(keys *access.Table) (access.Change, error) {
		return keys.Add(access.Key{Name: "root", Role: access.Admin, Secrets: []access.Secret{{}}}, "", n.opts.Now())
	}); err != nil {
		t.Error(err)
	}

	for name, r := range map[string]nodeapi.KeyReplacement{"not lost": {Lost: true}, "not given": {Key: first + "A"}, "in use": {Key: first}} {
		_, err := replace(r)
		if r.Lost != errors.As(err, new(*nodeapi.KeyElsewhereError)) || r.Lost == errors.As(err, new(*nodeapi.ChangeError)) {
			t.Errorf("%s: %v", name, err)
		}
	}
	given := testKey(t, n.ledger.Origin(), 7)
	n.UseKeys(func(had []*sign.Key) []*sign.Key { return append(had, given, given) })
	if out, err = replace(nodeapi.KeyReplacement{Key: given.Verifier()}); err != nil || out.Key != given.Verifier() {
		t.Errorf("%+v, %v", out, err)
	}
	if by := signedBy(t, n); !slices.Equal(by, []string{given.Verifier()}) {
		t.Errorf("signed by %v, want only %s", by, given)
	}
	if s := n.ledger.Signing().Shown.Note; strings.Count(s, "\n— ") != 1 {
		t.Errorf("a key that was given twice signs twice: %s", s)
	} else if _, err := sign.Open(s, out.Key, out.Key); err != nil {
		t.Errorf("open with a duplicate verifier key: %v", err)
	}
	if _, err := replace(nodeapi.KeyReplacement{Key: first}); !errors.As(err, new(*nodeapi.ChangeError)) {
		t.Errorf("reusing a replaced key: %v", err)
	}

	var wg sync.WaitGroup
	errs := make([]error, 6)
	for i := range errs {
		wg.Go(func() { _, errs[i] = replace(nodeapi.KeyReplacement{KeepOld: time.Hour}) })
	}
	wg.Wait()
	if s := n.ledger.Signing(); errors.Join(errs...) != nil || len(s.Keys) != 1+len(errs) || len(signedBy(t, n)) != 1+len(errs) {
		t.Errorf("%v: %+v", errs, s)
	}
	for err == nil {
		_, err = replace(nodeapi.KeyReplacement{KeepOld: time.Hour})
	}
	if s := n.ledger.Signing(); !errors.As(err, new(*nodeapi.ChangeError)) || len(s.Keys) != sign.MaxKeys {
		t.Errorf("%d keys, and then %v", len(s.Keys), err)
	}
}

// TestReplaceKeyElsewhere checks that a member without the signing key names the member that has
// it. Once that member is gone, the ledger can get a new key that the previous key has not signed.
func TestReplaceKeyElsewhere(t *testing.T) {
	h := &hub{nodes: make(map[uint64]*Node)}
	var initial []Founder
	for id := uint64(1); id <= 3; id++ {
		initial = append(initial, Founder{NodeID: id, RaftAddr: raftAddr(id)})
	}
	for _, f := range initial {
		n := h.openWith(t, f.NodeID, vfs.NewMem(), initial, func(o *Options) {
			withMemoryKeys(o)
		})
		defer n.Close()
	}
	h.awaitReady(t)
	first := awaitSigningKey(t, h.node(1), h.node(2), h.node(3)).Keys[0].Verifier
	var holder, other *Node
	for _, n := range h.nodes {
		if n.SigningStatus().HasKey {
			holder = n
		} else {
			other = n
		}
	}
	if _, err := other.Write(t.Context(), put("a", "v")); err != nil {
		t.Fatal(err)
	}
	if by := signedBy(t, other); !slices.Equal(by, []string{first}) {
		t.Fatalf("signed by %v", by)
	}
	for _, lost := range []bool{false, true} {
		var elsewhere *nodeapi.KeyElsewhereError
		_, err := other.ReplaceKey(t.Context(), "", nodeapi.KeyReplacement{Lost: lost})
		if !errors.As(err, &elsewhere) || elsewhere.NodeID != holder.opts.NodeID || elsewhere.HTTPAddr != holder.opts.HTTPAddr || elsewhere.Lost != lost {
			t.Errorf("lost %t: %v", lost, err)
		}
	}
	h.close(t, holder.opts.NodeID)
	var elsewhere *nodeapi.KeyElsewhereError
	if _, err := other.ReplaceKey(t.Context(), "", nodeapi.KeyReplacement{}); !errors.As(err, &elsewhere) || elsewhere.NodeID != 0 {
		t.Errorf("when no member has the key: %v", err)
	}
	out, err := other.ReplaceKey(t.Context(), "", nodeapi.KeyReplacement{Lost: true, KeepOld: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	if by := signedBy(t, other); !slices.Equal(by, []string{out.Key}) {
		t.Errorf("signed by %v", by)
	}
	changes, err := other.ledger.KeyChanges()
	if err != nil || len(changes) != 1 {
		t.Fatal(changes, err)
	}
	if c, signed, err := sign.ParseChange(changes[0], first); err != nil || slices.Contains(signed, first) || c.Reason != sign.Lost {
		t.Errorf("%+v, signed by %v, %v", c, signed, err)
	}
}
