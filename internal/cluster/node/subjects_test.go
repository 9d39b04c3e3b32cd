package node

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/keystore"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// keyStoreOn returns a key store whose master keys are made of the given bytes.
func keyStoreOn(t *testing.T, objects objstore.Store, masters string) *subject.Store {
	var file []byte
	for _, b := range []byte(masters) {
		file = append(base64.StdEncoding.AppendEncode(file, bytes.Repeat([]byte{b}, 32)), '\n')
	}
	keys, err := subject.ParseMasterKeys(file)
	testkit.NoError(t, err)
	return &subject.Store{Objects: objects, Master: func() *subject.MasterKeys { return keys }}
}

func newObjects() *objstore.Mem { return objstore.NewMem(objstore.MemOptions{}) }

func openWithKeys(t *testing.T, fsys vfs.FS, keys *subject.Store) *Node {
	opts := testOptions(fsys)
	opts.KeyStore, opts.Heartbeat = keys, time.Millisecond
	return openNode(t, opts)
}

func putFor(name, key, value string) *ledger.Command {
	cmd := put(key, value)
	cmd.Ops[0].Subject = name
	return cmd
}

// writeFor writes a value of a subject, which wantValue can check.
func writeFor(t *testing.T, n *Node, name, key string) {
	t.Helper()
	_, err := n.Write(t.Context(), putFor(name, key, "value of "+key))
	testkit.NoError(t, err)
}

// decrypt returns the newest value of a key, as a stale read does.
func decrypt(ctx context.Context, n *Node, key string) (string, error) {
	e, err := n.Ledger().Get([]byte(key), ledger.Selector{})
	if err != nil {
		return "", err
	}
	envelope, ok := erasure.ParseEnvelope(e.ContentType)
	if !ok {
		return "", fmt.Errorf("%s is not encrypted", key)
	}
	r := n.Subjects().NewReader(false)
	p, err := r.Decrypt(ctx, e.Key, &envelope, e.Value)
	return string(p.Value), err
}

// wantValue checks the value that writeFor wrote.
func wantValue(t *testing.T, n *Node, key string, want error) {
	t.Helper()
	if got, err := decrypt(t.Context(), n, key); err != want || err == nil && got != "value of "+key {
		t.Fatalf("node %d: %s is %q, %v; want the error %v", n.opts.NodeID, key, got, err, want)
	}
}

func eraseSubject(ctx context.Context, n *Node, name string) error {
	id, _, err := n.Subjects().Identify(ctx, name)
	if err != nil {
		return err
	}
	_, err = n.Subjects().Erase(ctx, id)
	return err
}

func TestErasureSurvivesSealAndRestart(t *testing.T) {
	disk, keys := vfs.NewMem(), keyStoreOn(t, newObjects(), "a")
	n := openWithKeys(t, disk, keys)
	writeFor(t, n, "alice", "a1")
	writeFor(t, n, "bob", "b1")
	testkit.NoError(t, eraseSubject(t.Context(), n, "alice"))
	if cached := n.Subjects().Cached(); cached != 1 {
		t.Errorf("%d subjects are cached, want only bob", cached)
	}
	_, err := n.Seal(t.Context())
	testkit.NoError(t, err)
	writeFor(t, n, "alice", "a2")
	testkit.NoError(t, n.Close())

	n = openWithKeys(t, disk, keys)
	wantValue(t, n, "a1", subject.ErrErased)
	wantValue(t, n, "a2", nil)
	wantValue(t, n, "b1", nil)
	if _, err := n.Write(t.Context(), put(string(erasure.StatusKey(erasure.SubjectID{})), "forged")); err != ledger.ErrReserved {
		t.Errorf("write of a status: %v", err)
	}
	testkit.NoError(t, n.Close())

	n = openWithKeys(t, disk, nil)
	if _, err := n.Write(t.Context(), putFor("bob", "b2", "v")); err != nodeapi.ErrNoErasure {
		t.Errorf("write without a key store: %v", err)
	}
}

func TestSubjectsNeedTheSystemKeys(t *testing.T) {
	n := openWithKeys(t, vfs.NewMem(), keyStoreOn(t, newObjects(), "a"))
	_, err := n.Write(t.Context(), put(system.Root+"mine", "v"))
	testkit.NoError(t, err)
	if _, err := n.Write(t.Context(), putFor("alice", "k", "v")); !errors.Is(err, ledger.ErrRootInUse) {
		t.Errorf("got %v", err)
	}
}

func TestRetriesOfEncryptedWrites(t *testing.T) {
	n := openWithKeys(t, vfs.NewMem(), keyStoreOn(t, newObjects(), "a"))
	keyed := func(name, value string) *ledger.Command {
		cmd := putFor(name, "k", value)
		cmd.IdempotencyKey, cmd.RequestHash = "once", merkle.Hash{1}
		return cmd
	}
	first := putFor("alice", "k", "yes")
	first.Claims = []*command.Claim{{Key: "once", Request: merkle.Hash{1}, Count: 1}}
	receipt, err := n.Write(t.Context(), first)
	testkit.NoError(t, err)
	if op := first.Ops[0]; op.Subject != "alice" || string(op.Value) != "yes" || first.Claims[0].Request != (merkle.Hash{1}) {
		t.Errorf("the caller's command was modified: %+v", first)
	}
	if kept := n.Ledger().Idempotency().FindShared("once"); kept.Request == (merkle.Hash{1}) {
		t.Error("the ledger has the caller's request hash")
	}
	check := func(cmd *ledger.Command, want error) {
		t.Helper()
		alone, err := n.Write(t.Context(), cmd)
		for _, got := range []ledger.Result{{Receipt: alone, Err: err}, n.WriteAll(t.Context(), []*ledger.Command{cmd})[0]} {
			if got.Err != want || want == nil && (!got.Receipt.Replayed || got.Receipt.FirstSeq != receipt.FirstSeq) {
				t.Errorf("got %+v, want the error %v", got, want)
			}
		}
	}
	check(keyed("alice", "yes"), nil)
	check(keyed("alice", "no!"), ledger.ErrIdempotencyMismatch)
	check(keyed("alice", "longer"), ledger.ErrIdempotencyMismatch)
	check(keyed("bob", "yes"), ledger.ErrIdempotencyMismatch)
	optedOut := keyed("", "yes")
	optedOut.Ops[0].NoSubject = true
	check(optedOut, ledger.ErrIdempotencyMismatch)
	check(keyed("", "no!"), ledger.ErrIdempotencyMismatch)
	testkit.NoError(t, eraseSubject(t.Context(), n, "alice"))
	check(keyed("alice", "yes"), nil)
	if _, err := decrypt(t.Context(), n, "k"); err != subject.ErrErased {
		t.Errorf("a retry has brought the value back: %v", err)
	}
}

// listHook calls a function before the next listing.
type listHook struct {
	objstore.Store
	before atomic.Pointer[func()]
}

func (h *listHook) List(ctx context.Context, prefix, after string, limit int) (objstore.Page, error) {
	if before := h.before.Load(); before != nil && strings.HasPrefix(prefix, "subjects/") && strings.Count(prefix, "/") > 2 &&
		h.before.CompareAndSwap(before, nil) {
		(*before)()
	}
	return h.Store.List(ctx, prefix, after, limit)
}

func TestUnlessErasedNoticesAnErasureWhileTheKeyIsChosen(t *testing.T) {
	objects := &listHook{Store: newObjects()}
	n := openWithKeys(t, vfs.NewMem(), keyStoreOn(t, objects, "a"))
	writeFor(t, n, "alice", "first")
	n.Subjects().ForgetAll()
	objects.before.Store(new(func() {
		if err := eraseSubject(t.Context(), n, "alice"); err != nil {
			t.Error(err)
		}
	}))
	cmd := putFor("alice", "second", "v")
	cmd.UnlessErased = true
	_, err := n.Write(t.Context(), cmd)
	if rejection, ok := errors.AsType[*ledger.SubjectError](err); !ok || !rejection.NamesErased {
		t.Errorf("got %v, want a rejection for the erased subject", err)
	}
}

func TestEncryptedValuesAreNotIndexed(t *testing.T) {
	disk, keys := vfs.NewMem(), keyStoreOn(t, newObjects(), "a")
	n := openWithKeys(t, disk, keys)
	write := func(name, key string) {
		_, err := n.Write(t.Context(), putFor(name, key, `{"a":"x"}`))
		testkit.NoError(t, err)
	}
	write("alice", "before")
	field, err := index.NewField("a", index.Text)
	testkit.NoError(t, err)
	testkit.NoError(t, n.AddIndex(t.Context(), "", index.Definition{Name: "by-a", Fields: []index.Field{field}}))
	write("alice", "after")
	write("", "plain")
	testkit.Await(t, "the index is ready", func() bool { return n.Ledger().Indexes().Building() == nil })
	_, err = n.Seal(t.Context())
	testkit.NoError(t, err)
	testkit.NoError(t, n.Close())
	x := openWithKeys(t, disk, keys).Ledger().Indexes().Find("by-a")
	if want := [index.NumOutcomes]uint64{index.Indexed: 1, index.Encrypted: 2}; x.Outcomes != want || x.Rows != 1 {
		t.Errorf("%d rows and the outcomes %v, want 1 and %v", x.Rows, x.Outcomes, want)
	}
}

func TestLeaderReportsAndCompletesPendingErasure(t *testing.T) {
	var isDenied atomic.Bool
	objects := objstore.NewMem(objstore.MemOptions{Faults: func(r objstore.Request) (f objstore.Fault) {
		if r.Op == objstore.OpDelete && isDenied.Load() {
			f.Kind = objstore.Refused
		}
		return f
	}})
	n := openWithKeys(t, vfs.NewMem(), keyStoreOn(t, objects, "a"))
	writeFor(t, n, "alice", "k")
	isDenied.Store(true)
	if err := eraseSubject(t.Context(), n, "alice"); !errors.As(err, new(*subject.StoreError)) {
		t.Fatalf("got %v", err)
	}
	wantValue(t, n, "k", subject.ErrErased)
	testkit.Await(t, "the erasure is reported", func() bool { return n.Status().WarningCode == condition.ErasurePending })
	isDenied.Store(false)
	testkit.Await(t, "the erasure is complete", func() bool { return len(n.Ledger().Erasure().Pending) == 0 && n.Status().Warning == "" })
}

func TestRestoredLedgerRecordsLaterErasures(t *testing.T) {
	disk, keys := vfs.NewMem(), keyStoreOn(t, newObjects(), "a")
	n := openWithKeys(t, disk, keys)
	writeFor(t, n, "alice", "k")
	backup := disk.CrashClone(vfs.CrashOptions{})
	testkit.NoError(t, eraseSubject(t.Context(), n, "alice"))
	n = openWithKeys(t, backup, keys)
	testkit.Await(t, "the sweep records the erasure", func() bool { return n.Ledger().Erasure().HasStatuses() })
	wantValue(t, n, "k", subject.ErrErased)
}

// startWithKeys starts a member with each key store.
func startWithKeys(t *testing.T, stores ...*subject.Store) *hub {
	h, initial := &hub{nodes: make(map[uint64]*Node)}, []Founder{}
	for id := range uint64(len(stores)) {
		initial = append(initial, Founder{NodeID: id + 1, RaftAddr: raftAddr(id + 1)})
	}
	for i, f := range initial {
		h.openWith(t, f.NodeID, vfs.NewMem(), initial, func(o *Options) {
			o.KeyStore, o.Eager, o.ElectionTicks = stores[i], i == 0, 1000 // a busy machine must not cause elections
		})
		t.Cleanup(func() { h.close(t, f.NodeID) })
	}
	h.awaitReady(t)
	return h
}

func TestKeyStoreMustBeSharedAndDeletable(t *testing.T) {
	shared, locked := newObjects(), objstore.NewMem(objstore.MemOptions{Retention: time.Hour})
	private := keyStoreOn(t, newObjects(), "a") // the clusters keep running, so each needs its own store
	private.IsPrivate = true
	for want, stores := range map[string][]*subject.Store{
		"node 2: it uses another key store":   {keyStoreOn(t, newObjects(), "a"), keyStoreOn(t, newObjects(), "a"), nil},
		"node 3: it has another master key":   {keyStoreOn(t, shared, "a"), nil, keyStoreOn(t, shared, "b")},
		"it is in this node's data directory": {private, private, private},
		"it retains deleted objects":          {keyStoreOn(t, locked, "a"), keyStoreOn(t, locked, "a"), nil},
	} {
		n := startWithKeys(t, stores...).node(1)
		if _, err := n.Write(t.Context(), putFor("alice", "k", "v")); !errors.As(err, new(*subject.StoreError)) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		page, err := stores[0].Objects.List(t.Context(), "", "", 0)
		testkit.NoError(t, err)
		page.Objects = slices.DeleteFunc(page.Objects, func(o objstore.Object) bool {
			return o.Key == objstore.OwnerName || strings.HasPrefix(o.Key, "probes/") // both are written in the background
		})
		if len(page.Objects) > 0 || n.Ledger().Erasure().Revision > 0 {
			t.Errorf("%s: the store was used: %v", want, page.Objects)
		}
	}
}

// lateOwnerStore fails the writes of the owner record until isOpen is set.
type lateOwnerStore struct {
	objstore.Store
	isOpen atomic.Bool
}

func (s *lateOwnerStore) Put(ctx context.Context, key string, body objstore.Body, o objstore.PutOptions) (objstore.Object, error) {
	if key == objstore.OwnerName && !s.isOpen.Load() {
		return objstore.Object{}, errors.New("the owner record is delayed")
	}
	return s.Store.Put(ctx, key, body, o)
}

// A leader that finds a keyring without an owner record takes it for another ledger's.
func TestFirstKeyringFollowsTheOwnerRecord(t *testing.T) {
	objects := &lateOwnerStore{Store: newObjects()}
	keys := keyStoreOn(t, objects, "a")
	follower := startWithKeys(t, keys, keys, keys).node(3)

	ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
	defer cancel()
	if _, err := follower.Write(ctx, putFor("alice", "k", "v")); err == nil {
		t.Error("a follower has written to a key store without an owner")
	}

	isEmpty, err := follower.Subjects().IsStoreEmpty(t.Context())
	testkit.NoError(t, err)
	if !isEmpty {
		t.Error("the keyring precedes the owner record")
	}

	objects.isOpen.Store(true)
	writeFor(t, follower, "alice", "k")
	wantValue(t, follower, "k", nil)
}

func TestRotationNeedsTheNewKeyOnEveryMember(t *testing.T) {
	objects := newObjects()
	h := startWithKeys(t, keyStoreOn(t, objects, "ba"), keyStoreOn(t, objects, "ab"), keyStoreOn(t, objects, "a"))
	writeFor(t, h.node(3), "alice", "k")
	if _, err := h.node(1).Subjects().RotateMaster(t.Context()); err == nil || !strings.Contains(err.Error(), "node 3 could not open it") {
		t.Errorf("got %v", err)
	}
	testkit.NoError(t, h.node(2).Barrier(t.Context()))
	wantValue(t, h.node(2), "k", nil)
}

func TestNoJoinWithPrivateKeyStore(t *testing.T) {
	keys := keyStoreOn(t, newObjects(), "a")
	keys.IsPrivate = true
	n := openWithKeys(t, vfs.NewMem(), keys)
	writeFor(t, n, "alice", "k")
	if _, err := n.Join(t.Context(), nodeapi.JoinRequest{NodeID: 2, RaftAddr: raftAddr(2), HTTPAddr: httpAddr(2)}); err != keystore.ErrJoinPrivate {
		t.Errorf("got %v", err)
	}
}

func TestErasureRejectsOnlyTheWritesThatItOvertakes(t *testing.T) {
	n := openWithKeys(t, vfs.NewMem(), keyStoreOn(t, newObjects(), "a"))
	chain := encryptChain(t, n, putFor("bob", "b", "v"), putFor("alice", "a", "v"), put("plain", "v"))
	testkit.NoError(t, eraseSubject(t.Context(), n, "alice"))
	apply := func(i int, want error) {
		t.Helper()
		p, err := n.submitter.encode(t.Context(), chain[i].Cmd, n.Ledger().Indexes())
		testkit.NoError(t, err)
		if r, err := n.submitter.submit(t.Context(), p); err != nil || r.Err != want {
			t.Errorf("command %d: got %v, %v; want %v", i, r.Err, err, want)
		}
	}
	apply(0, nil)
	apply(2, nil)
	apply(1, ledger.ErrStaleLookups)
	apply(2, ledger.ErrStaleLookups)
	_, err := n.Seal(t.Context())
	testkit.NoError(t, err)
	apply(1, ledger.ErrStaleLookups) // the applier no longer knows which subject was erased
}
