package main

import (
	"fmt"
	"maps"
	"math"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/sign"
)

func TestReadersFollowSeveralRestores(t *testing.T) {
	got := sharedSizes([]sign.Change{{Origin: "a"}, {Origin: "b", Former: sign.Former{Origin: "a", Size: 10}},
		{Origin: "b"}, {Origin: "c", Former: sign.Former{Origin: "b", Size: 20}}})
	if want := (map[string]uint64{"a": 10, "b": 20, "c": math.MaxUint64}); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestReadersSearchVersionsInGroups(t *testing.T) {
	versions := func(yield func(*client.Entry, error) bool) {
		for i, op := range []client.Op{client.OpPut, client.OpDelete, client.OpPut, client.OpPut} {
			yield(&client.Entry{Seq: uint64(9 - i), Op: op}, nil)
		}
	}
	got := ""
	for seqs := range groupPutSeqs(versions, 2) {
		got += fmt.Sprint(seqs)
	}
	if got != "[7 9][6]" {
		t.Errorf("got %s", got)
	}
}
