package main

import (
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
)

func TestCommandsSayWhetherTheyFence(t *testing.T) {
	declared := &client.Checklist{Cause: "restore", OriginalLost: true}
	owned := []client.StoreOwner{{Kind: "archive", Store: "s3://a", Cluster: "new", Owned: true}}
	foreign := []client.StoreOwner{{Kind: "archive", Store: "s3://a", Cluster: "old", IsReader: true}}
	keys := []client.StoreOwner{{Kind: "keys", Store: "s3://k", Cluster: "old", IsReader: true}}
	for name, x := range map[string]struct {
		list          *client.Checklist
		stores        []client.StoreOwner
		declare, take string
	}{
		"owner":      {declared, owned, "this fences the original", ""},
		"reader":     {declared, foreign, "not fenced until", "stops the current owner"},
		"undeclared": {&client.Checklist{Cause: "restore"}, foreign, neverFenced, "fences nothing"},
		"no archive": {declared, keys, "fences nothing", "fences nothing"},
		"recovery":   {&client.Checklist{Cause: "recovery", OriginalLost: true}, foreign, "fences nothing", "fences nothing"},
	} {
		s := &client.Status{ClusterID: "new", Checklist: x.list, Stores: x.stores}
		if got := describeDeclarationFence(s); !strings.Contains(got, x.declare) {
			t.Errorf("%s: declare-lost says %q", name, got)
		}
		if got := describeTakeoverFence(s, x.stores); !strings.Contains(got, x.take) || (got == "") != (x.take == "") {
			t.Errorf("%s: store take says %q", name, got)
		}
	}
}
