package recovery

import (
	"bytes"
	"encoding/json"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/tlog"
)

func TestReadsAreUnknownUnlessListed(t *testing.T) {
	var r readCollector
	add := func(time int64) {
		data, err := command.EncodeWrite(&command.Write{Ops: []command.Op{{Op: tlog.OpPut, Key: []byte("k")}},
			Checks: []command.Check{{Key: bytes.Repeat([]byte("r"), 100), Condition: command.Condition{Kind: command.IfMatch, Any: true}}}})
		testkit.NoError(t, err)
		command.StampTime(data, time)
		r.add(data, false)
	}
	for _, c := range []struct{ time, unknownUntil int64 }{{10, 10}, {20, 10}, {15, 20}, {30, 20}} {
		if add(c.time); r.unknownUntil != c.unknownUntil {
			t.Errorf("after %d: unknown until %d, want %d", c.time, r.unknownUntil, c.unknownUntil)
		}
	}
	for time := range int64(10_000) {
		add(1e15 + time)
	}
	if b, _ := json.Marshal(r.transactions); len(b) > maxReadsBytes || r.unknownUntil != r.transactions[0].Time-1 {
		t.Errorf("%d bytes from time %d, unknown until %d", len(b), r.transactions[0].Time, r.unknownUntil)
	}
}
