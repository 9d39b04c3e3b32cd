package ledger

import (
	"encoding/json"
	"errors"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// keyCommand returns a command that creates an access key, or revokes it if role is empty,
// validated against the given table.
func keyCommand(t testing.TB, by *access.Table, principal, name string, role access.Role) []byte {
	t.Helper()
	op := WriteOp{Op: tlog.OpDelete, Key: []byte("sys/keys/" + name)}
	if role != "" {
		value, err := json.Marshal(access.Key{Name: name, Role: role, Certificate: true})
		if err != nil {
			t.Fatal(err)
		}
		op.Op, op.Value = tlog.OpPut, value
	}
	data, err := command.EncodeReserved(&Command{Principal: principal, Ops: []WriteOp{op}}, command.Reserved{Prefix: "sys/", Basis: by.Revision()}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func putAs(t testing.TB, principal, key string) []byte {
	return mustEncode(t, &Command{Principal: principal, Ops: []WriteOp{{Op: tlog.OpPut, Key: []byte(key)}}})
}

func names(t *access.Table) (out string) {
	for _, k := range t.Keys() {
		out += k.Name + " "
	}
	return out
}

// TestProtection checks that a ledger accepts anonymous writes until its first access key. From
// that entry on, writes need a principal and the reserved prefix is enforced.
func TestProtection(t *testing.T) {
	l := newReplica(t, nil).l
	index := uint64(0)
	apply := func(data []byte, want error) {
		t.Helper()
		index++
		size := l.NextSeq()
		got := mustApply(t, l, index, data)
		if !errors.Is(got.Err, want) || (want == nil) != (l.NextSeq() == size+1) {
			t.Fatalf("command %d: %v, want %v; %d entries after %d", index, got.Err, want, l.NextSeq(), size)
		}
	}
	apply(putAs(t, "", "sys/keys/eve"), nil) // does not create an access key
	first, late := keyCommand(t, nil, "", "root", access.Admin), keyCommand(t, nil, "", "eve", access.Admin)
	if l.Access() != nil {
		t.Fatal("the ledger is protected before it has a key")
	}
	apply(first, nil)
	apply(late, ErrAnonymous) // lost a race to enable protection
	apply(keyCommand(t, nil, "mallory", "eve", access.Admin), ErrKeysChanged)
	apply(putAs(t, "", "k"), ErrAnonymous)
	apply(putAs(t, "root", "k"), nil)
	apply(putAs(t, "root", "sys/keys/eve"), ErrReserved)
	apply(putAs(t, "root", "sys/other"), ErrReserved)

	before := l.Access()
	apply(keyCommand(t, before, "root", "app", access.Writer), nil)
	apply(keyCommand(t, before, "root", "bob", access.Writer), ErrKeysChanged)
	if got := names(l.Access()); got != "app root " {
		t.Errorf("the keys are %s", got)
	}
}

// TestRetryOverProtection checks that a write sent before the first access key and retried with a
// principal is applied once, and that idempotency keys of different principals do not collide.
func TestRetryOverProtection(t *testing.T) {
	l := newReplica(t, nil).l
	index := uint64(0)
	write := func(principal, key string, request byte) Result {
		cmd := Command{Principal: principal, IdempotencyKey: key, RequestHash: merkle.Hash{request},
			Ops: []WriteOp{{Op: tlog.OpPut, Key: []byte("k")}}}
		if principal != "" {
			cmd.IdempotencyKey = OwnedKey(principal, key)
		}
		index++
		return mustApply(t, l, index, mustEncode(t, &cmd))
	}
	first := write("", "pay-1", 1)
	index++
	mustApply(t, l, index, keyCommand(t, nil, "", "root", access.Admin))
	if r := write("app", "pay-1", 1); r.Err != nil || !r.Receipt.Replayed || r.Receipt.FirstSeq != first.Receipt.FirstSeq {
		t.Errorf("the retry comes to %+v, %v", r.Receipt, r.Err)
	}
	for _, who := range []string{"app", "bob"} {
		fresh := write(who, "pay-1", 2)
		if fresh.Err != nil || fresh.Receipt.Replayed {
			t.Errorf("another request of %s comes to %+v, %v", who, fresh.Receipt, fresh.Err)
		}
		if r := write(who, "pay-1", 2); !r.Receipt.Replayed || r.Receipt.FirstSeq != fresh.Receipt.FirstSeq {
			t.Errorf("its retry comes to %+v, %v", r.Receipt, r.Err)
		}
	}
	if r := write("bob", "pay-1", 3); !errors.Is(r.Err, ErrIdempotencyMismatch) {
		t.Errorf("same idempotency key for a different request: %+v, %v", r.Receipt, r.Err)
	}
}

// TestAccessKeysAtSealPoint checks that the manifest stores the access keys as of its seal point,
// so that log replay repeats the same changes. The keys are carried through restarts, snapshots and
// archives.
func TestAccessKeysAtSealPoint(t *testing.T) {
	c, r := &cluster{t: t}, newReplica(t, nil)
	c.write(3, 60)
	c.add(keyCommand(t, nil, "", "root", access.Admin))
	c.add(SealNow())
	c.feed(r.l)
	c.add(keyCommand(t, r.l.Access(), "root", "late", access.Writer)) // before the segment is built
	c.feed(r.l)
	c.flush(r.l)
	for _, d := range r.l.BuiltRoots() {
		c.add(RecordCommand(d).Data)
	}
	c.feed(r.l)
	c.flush(r.l)

	follower := newReplica(t, nil)
	s := stage(t, r.l, follower.l, StageOptions{})
	copyAll(t, r.l, s)
	if err := follower.l.Install(s); err != nil {
		t.Fatal(err)
	}
	if got := names(follower.l.Access()); got != "root " {
		t.Errorf("access keys after installing the snapshot: %s", got)
	}
	c.feed(follower.l)
	if got := names(follower.l.Access()); got != "late root " {
		t.Errorf("access keys after installing the snapshot and applying the log: %s", got)
	}

	r.restart(t, nil)
	if got := names(r.l.Access()); got != "root " {
		t.Errorf("access keys after a restart without log replay: %s", got)
	}
	if _, err := r.l.deriveState(&manifest.State{SealPoint: manifest.SealPoint{Access: []byte{9}}}, nil); err == nil {
		t.Error("a manifest with malformed keys opens, and the ledger would be open to everyone")
	}
}
