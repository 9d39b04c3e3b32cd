package command

import (
	"reflect"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/tlog"
)

func TestOnlyWritesCanAssumeNoSubjects(t *testing.T) {
	ops := []Op{{Op: tlog.OpPut, Key: []byte("k")}}
	plain, _ := EncodeWrite(&Write{Ops: ops})
	extended, _ := EncodeWrite(&Write{Ops: ops, IsBatch: true})
	for i, data := range append(indexCommands(t), plain, extended) {
		want, err := Decode(data)
		if err != nil {
			t.Fatal(err)
		}
		data = slices.Clone(data)
		data[0] |= byte(noSubjectsBit)
		got, err := Decode(data)
		if (err == nil) != want.Kind.IsWrite() {
			t.Errorf("command %d: %v", i, err)
		}
		want.Write.Guard.AssumesNoSubjects = true
		if err == nil && (!reflect.DeepEqual(got, want) || !IsWrite(data)) {
			t.Errorf("command %d is decoded as %+v, or is misclassified", i, got)
		}
	}
}
