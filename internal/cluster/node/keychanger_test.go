package node

import (
	"errors"
	"sync"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/vfs"
)

// TestChangeKeys runs a node with its goroutines. Several callers race to add the first access key
// immediately after the start, and then make concurrent changes. After a restart, the keys must be
// available from the first request.
func TestChangeKeys(t *testing.T) {
	opts := testOptions(vfs.NewMem())
	n, err := Open(opts)
	if err != nil {
		t.Fatal(err)
	}
	errClosed := errors.New("the ledger is already protected")
	add := func(principal, name string, secret byte) error {
		return n.ChangeKeys(t.Context(), principal, func(keys *access.Table) (access.Change, error) {
			if keys.Protected() && principal == "" {
				return access.Change{}, errClosed
			}
			return keys.Add(access.Key{Name: name, Role: access.Admin, Secrets: []access.Secret{{SHA256: access.Hash{secret}}}}, "", opts.withDefaults().Now())
		})
	}
	if err := n.Record(t.Context(), "app", "members/1", []byte("{}")); err != nil || n.ledger.NextSeq() != 0 {
		t.Errorf("Record on an unprotected ledger: %v", err)
	}
	var wg sync.WaitGroup
	firsts, laters := make([]error, 4), make([]error, 8)
	for i := range firsts {
		wg.Go(func() { firsts[i] = add("", "root"+string(rune('a'+i)), byte(i)) })
	}
	wg.Wait()
	made := 0
	for _, err := range firsts {
		if err == nil {
			made++
		} else if !errors.Is(err, errClosed) {
			t.Error(err)
		}
	}
	for i := range laters {
		wg.Go(func() { laters[i] = add("root", "key"+string(rune('a'+i)), byte(100+i)) })
	}
	wg.Wait()
	keys, err := n.Access()
	if err := errors.Join(append(laters, err)...); err != nil || made != 1 || len(keys.Keys()) != 1+len(laters) {
		t.Errorf("%d first keys were added, and %d keys in total: %v", made, len(keys.Keys()), err)
	}
	if err := n.Record(t.Context(), "root", "members/1", []byte("{}")); err != nil {
		t.Error(err)
	}
	if e, err := n.ledger.Get([]byte(access.DefaultPrefix+"members/1"), ledger.Selector{}); err != nil || e.Principal != "root" {
		t.Errorf("the audit trail has %+v, %v", e, err)
	}
	if n.Record(t.Context(), "root", "keys/eve", []byte("{}")) == nil {
		t.Error("Record wrote the entry of an access key")
	}
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	if n, err = Open(opts); err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	n.AwaitLeader(t.Context())
	if again, err := n.Access(); err != nil || string(again.Encode()) != string(keys.Encode()) {
		t.Errorf("keys after a restart: %+v, %v", again.Keys(), err)
	}
}

// TestReservedPrefixMustBeEmpty checks that a prefix with client entries cannot become the reserved
// prefix.
func TestReservedPrefixMustBeEmpty(t *testing.T) {
	n := openNode(t, testOptions(vfs.NewMem()))
	defer n.Close()
	if _, err := n.Write(t.Context(), put("mine/keys/x", "v")); err != nil {
		t.Fatal(err)
	}
	protect := func(prefix string) error {
		return n.ChangeKeys(t.Context(), "", func(keys *access.Table) (access.Change, error) {
			return keys.Add(access.Key{Name: "root", Role: access.Admin, Secrets: []access.Secret{{}}}, prefix, n.opts.Now())
		})
	}
	if err := protect("mine/"); err == nil || n.ledger.Access().Protected() {
		t.Errorf("a prefix with entries was reserved: %v", err)
	}
	if err := protect("sys/"); err != nil {
		t.Error(err)
	}
}
