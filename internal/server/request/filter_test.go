package request

import (
	"testing"

	"github.com/scribe-ledger/scribe/tlog"
)

func TestFilterRecord(t *testing.T) {
	f := Filter{Prefix: []byte("0"), From: new(int64(10)), To: new(int64(20))}
	for _, c := range []struct {
		op   tlog.Op
		key  string
		time int64
		want bool
	}{
		{tlog.OpPut, "0a", 10, true}, {tlog.OpDelete, "0", 19, true},
		{tlog.OpPut, "0a", 9, false}, {tlog.OpPut, "0a", 20, false}, {tlog.OpPut, "a0", 10, false}, {tlog.OpSegment, "00", 10, false},
	} {
		if f.MatchesRecord(&tlog.Record{Op: c.op, Key: []byte(c.key), Time: c.time}) != c.want {
			t.Errorf("%+v", c)
		}
	}
}
