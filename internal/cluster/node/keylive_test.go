package node

import (
	"errors"
	"sync"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/vfs"
)

// TestChangeKeys lives as a node does: protected in its first moment, by two who want to be the first, with changes that meet each
// other; started again it has its keys from the first request on.
func TestChangeKeys(t *testing.T) {
	opts := testOptions(vfs.NewMem())
	n, err := Open(opts)
	if err != nil {
		t.Fatal(err)
	}
	errClosed := errors.New("somebody was first")
	add := func(principal, name string, secret byte) error {
		return n.ChangeKeys(t.Context(), principal, func(keys *access.Table) (access.Change, error) {
			if keys.Protected() && principal == "" {
				return access.Change{}, errClosed
			}
			return keys.Add(access.Key{Name: name, Role: access.Admin, Secrets: []access.Secret{{SHA256: access.Hash{secret}}}}, "", opts.withDefaults().Now())
		})
	}
	if err := n.Record(t.Context(), "app", "members/1", []byte("{}")); err != nil || n.ledger.NextSeq() != 0 {
		t.Errorf("an audit trail in an open ledger: %v", err)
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
		t.Errorf("%d first keys, and then %d in all: %v", made, len(keys.Keys()), err)
	}
	if err := n.Record(t.Context(), "root", "members/1", []byte("{}")); err != nil {
		t.Error(err)
	}
	if e, err := n.ledger.Get([]byte(access.DefaultPrefix+"members/1"), ledger.Selector{}); err != nil || e.Principal != "root" {
		t.Errorf("the audit trail has %+v, %v", e, err)
	}
	if n.Record(t.Context(), "root", "keys/eve", []byte("{}")) == nil {
		t.Error("the audit trail makes keys")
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
		t.Errorf("started again it has %+v, %v", again.Keys(), err)
	}
}

// TestReservedPrefixIsEmpty: what clients have written below a prefix keeps it from becoming the reserved one.
func TestReservedPrefixIsEmpty(t *testing.T) {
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
		t.Errorf("it became the reserved prefix: %v", err)
	}
	if err := protect("sys/"); err != nil {
		t.Error(err)
	}
}
