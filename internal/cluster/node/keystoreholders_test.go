package node

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

func awaitWarning(t *testing.T, n *Node, code condition.Code, text string) {
	t.Helper()
	testkit.Await(t, "the node reports "+string(code)+" "+text, func() bool {
		s := n.Status()
		return s.WarningCode == code && strings.Contains(s.Warning, text)
	})
}

func TestUnsharedKeyStoreIsReportedBeforeTheFirstSubject(t *testing.T) {
	shared := newObjects()
	right, private := keyStoreOn(t, shared, "a"), keyStoreOn(t, shared, "a")
	private.IsPrivate = true
	for want, stores := range map[string][]*subject.Store{
		"node 2: it uses another key store":         {right, keyStoreOn(t, newObjects(), "a"), right},
		"node 3: it has another master key":         {right, right, keyStoreOn(t, shared, "b")},
		"node 3: it has no erasure.master_key_file": {right, right, nil},
		"it is in this node's data directory":       {private, private, private},
	} {
		t.Run(want, func(t *testing.T) {
			awaitWarning(t, startWithKeys(t, stores...).node(1), condition.KeyStoreNotShared, want)
		})
	}
}

func TestMembershipKeepsAHolderOfTheKeyStore(t *testing.T) {
	shared, ctx := newObjects(), t.Context()
	right := keyStoreOn(t, shared, "a")
	h := startWithKeys(t, right, right, keyStoreOn(t, shared, "b"))
	n := h.node(1)
	writeFor(t, n, "alice", "k")
	awaitWarning(t, h.node(3), condition.KeyStoreUnavailable, "master key")
	if _, err := h.node(3).Subjects().RecordLoss(ctx, subject.LossOptions{MayReplaceStore: true}); err == nil || !strings.Contains(err.Error(), "it is not lost") {
		t.Errorf("one member has given up the store: %v", err)
	}
	testkit.NoError(t, n.Leave(ctx, 2))
	if err := n.Leave(ctx, 1); !errors.As(err, new(*nodeapi.ChangeError)) || !strings.Contains(err.Error(), "last member that can open the key store") {
		t.Errorf("the removal of the last holder: %v", err)
	}
	testkit.NoError(t, n.Demote(ctx, 3))
	if err := n.Promote(ctx, 3); err == nil || !strings.Contains(err.Error(), "node 3 cannot open the key store") {
		t.Errorf("a promotion: %v", err)
	}
	if holding := n.opts.MembershipPolicy.KeyStore; holding(1) != membership.Holds || holding(3) != membership.Lacks {
		t.Errorf("automatic changes assume %d and %d", holding(1), holding(3))
	}
}

func TestMissingKeyIsReportedAfterStart(t *testing.T) {
	disk, objects, ctx := vfs.NewMem(), newObjects(), t.Context()
	n := openWithKeys(t, disk, keyStoreOn(t, objects, "a"))
	for _, name := range []string{"alice", "bob", "carol", "dave"} {
		if writeFor(t, n, name, name); name == "carol" {
			testkit.NoError(t, eraseSubject(ctx, n, name))
			_, err := n.Seal(ctx)
			testkit.NoError(t, err)
		}
	}
	needed := func() (keys []erasure.KeyID) {
		for l, next := n.Ledger(), uint64(0); next < l.NextSeq(); {
			var err error
			next, err = l.ScanSubjectKeys(ctx, next, func(key erasure.KeyID) error {
				isNeeded, err := isKeyNeeded(l, key)
				if isNeeded && !slices.Contains(keys, key) {
					keys = append(keys, key)
				}
				return err
			})
			testkit.NoError(t, err)
		}
		return keys
	}
	before := needed()
	page, err := objects.List(ctx, "subjects/", "", 0)
	testkit.NoError(t, err)
	testkit.NoError(t, n.Close())
	for _, o := range page.Objects {
		if !strings.Contains(o.Key, before[0].Subject.String()) {
			testkit.NoError(t, objects.Delete(ctx, o.Key))
		}
	}
	n = openWithKeys(t, disk, keyStoreOn(t, objects, "a"))
	awaitWarning(t, n, condition.SubjectKeysMissing, "(2 known")
	_, err = n.Subjects().RecordLoss(ctx, subject.LossOptions{})
	testkit.NoError(t, err)
	_, err = n.Seal(ctx)
	testkit.NoError(t, err)
	testkit.NoError(t, n.Close())
	n = openWithKeys(t, disk, keyStoreOn(t, objects, "a"))
	if after := needed(); len(before) != 3 || !slices.Equal(after, before[:1]) {
		t.Errorf("needed %v, and after the loss %v", before, after)
	}
}

func TestKeyStoreRisk(t *testing.T) {
	dir := func(name string) objstore.Store {
		store, err := objstore.NewDir(vfs.NewMem(), name, objstore.DirOptions{})
		testkit.NoError(t, err)
		return store
	}
	for _, c := range []struct {
		keys, archive string
		isAtRisk      bool
	}{{"/data/keys", "/mnt/cold", true}, {"/data2/keys", "/mnt/cold", false}, {"/data/keys", "/data/cold", false}} {
		opts := &Options{Dir: "/data", KeyStore: &subject.Store{Objects: dir(c.keys)}, Tier: &tier.Options{Store: dir(c.archive)}}
		if risk := keyStoreRisk(opts, &erasure.State{Revision: 1}); (risk != "") != c.isAtRisk {
			t.Errorf("%+v: %q", c, risk)
		}
	}
}

// isKeyNeeded reports whether a ledger records a subject key as neither erased nor lost.
func isKeyNeeded(l *ledger.Ledger, key erasure.KeyID) (bool, error) {
	if status, err := l.SubjectStatus(key.Subject); err != nil || status.IsErased(key) || l.Erasure().IsOfLostStore(key) {
		return false, err
	}
	isLost, err := l.HasLossMarker(key.LossMarker())
	return !isLost && err == nil, err
}
