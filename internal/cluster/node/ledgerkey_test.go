package node

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/vfs"
)

// keeping has a node make and take keys, which it keeps in memory alone.
func keeping(o *Options) { o.Signing.Store = func(*sign.Key) error { return nil } }

// signedBy are the keys that have signed a checkpoint of all that there is.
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

// hasKey waits until a ledger has its first key.
func hasKey(t *testing.T, nodes ...*Node) *sign.State {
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

// TestReplaceKey: both keys sign for as long as is asked for, the change is an entry that the key before has signed, and changes that
// meet each other are all made.
func TestReplaceKey(t *testing.T) {
	opts := testOptions(vfs.NewMem())
	keeping(&opts)
	n := openNode(t, opts)
	defer n.Close()
	first := hasKey(t, n).Keys[0].Verifier
	replace := func(r nodeapi.KeyReplacement) (nodeapi.ReplacedKey, error) {
		return n.ReplaceKey(t.Context(), "root", r)
	}

	out, err := replace(nodeapi.KeyReplacement{KeepOld: time.Hour})
	if err != nil || out.Seq != 0 || time.Until(out.PreviousUntil).Round(time.Minute) != time.Hour {
		t.Fatalf("%+v, %v", out, err)
	}
	if by := signedBy(t, n); !slices.Equal(by, []string{out.Key, first}) {
		t.Errorf("signed by %v, of %s and %s", by, out.Key, first)
	}
	changes, err := n.ledger.KeyChanges()
	if err != nil || len(changes) != 1 {
		t.Fatal(changes, err)
	}
	if c, signed, err := sign.ParseChange(changes[0], first); err != nil || !slices.Contains(signed, first) || c.Reason != sign.Replaced {
		t.Errorf("%+v, signed by %v, %v", c, signed, err)
	}
	// What the ledger has written itself does not keep its reserved prefix from being one.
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
		t.Errorf("signed by %v, of %s alone", by, given)
	}
	if s := n.ledger.Signing().Shown.Note; strings.Count(s, "\n— ") != 1 {
		t.Errorf("a key that was given twice signs twice: %s", s)
	} else if _, err := sign.Open(s, out.Key, out.Key); err != nil {
		t.Errorf("a public key that is given twice: %v", err)
	}
	if _, err := replace(nodeapi.KeyReplacement{Key: first}); !errors.As(err, new(*nodeapi.ChangeError)) {
		t.Errorf("a key that was replaced comes back: %v", err)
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

// tellingLink tells the level of the others, which are of this program.
type tellingLink struct{ link }

func (tellingLink) PeerLevel(uint64) (uint16, bool) { return identity.Level, true }

// TestReplaceKeyElsewhere: a member without the key says who has it. Once that is gone, the ledger gets a new one that nobody before has
// signed.
func TestReplaceKeyElsewhere(t *testing.T) {
	h := &hub{nodes: make(map[uint64]*Node)}
	var founders []Founder
	for id := uint64(1); id <= 3; id++ {
		founders = append(founders, Founder{NodeID: id, RaftAddr: raftAddr(id)})
	}
	for _, f := range founders {
		n := h.openWith(t, f.NodeID, vfs.NewMem(), founders, func(o *Options) {
			o.Network = tellingLink{link{h, o.NodeID}}
			keeping(o)
		})
		defer n.Close()
	}
	h.ready(t)
	first := hasKey(t, h.to(1), h.to(2), h.to(3)).Keys[0].Verifier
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
		t.Errorf("nobody has the key: %v", err)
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
