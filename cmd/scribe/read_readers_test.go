package main

import (
	"fmt"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
)

func TestReadersSearchVersionsInGroups(t *testing.T) {
	versions := func(yield func(*client.Entry, error) bool) {
		for i, op := range []client.Op{client.OpPut, client.OpDelete, client.OpPut, client.OpPut} {
			yield(&client.Entry{Seq: uint64(9 - i), Op: op, Time: time.UnixMicro(1)}, nil)
		}
	}
	got := ""
	for group := range groupPuts(versions, 2) {
		got += fmt.Sprint(group)
	}
	if got != "[{7 1} {9 1}][{6 1}]" {
		t.Errorf("got %s", got)
	}
}
