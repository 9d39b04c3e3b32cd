package ledger

import (
	"testing"

	"github.com/scribe-ledger/scribe/ledger/command"
)

// BenchmarkConditional measures the extra cost of a write with one condition: Check on the
// receiving node, and Apply on every member, with and without lookups.
func BenchmarkConditional(b *testing.B) {
	for _, place := range benchPlaces {
		l := filledLedger(b, place.segments)
		commands := make([]*Command, 1<<12)
		for i := range commands {
			key := benchKey(i * 7919 % benchEntries)
			commands[i] = &Command{Ops: []WriteOp{{Op: 1, Key: key, Value: key,
				Conditions: []Condition{{Kind: IfMatch, Any: true}}}}}
		}
		b.Run("check/"+place.name, func(b *testing.B) {
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				if _, err := l.Check(b.Context(), commands[i%len(commands)]); err != nil {
					b.Fatal(err)
				}
			}
		})
		for _, found := range []bool{true, false} {
			b.Run(map[bool]string{true: "found/", false: "unfound/"}[found]+place.name, func(b *testing.B) {
				benchConditional(b, l, commands, found)
			})
		}
	}
}

// benchConditional evaluates commands without applying them, so the ledger does not change.
func benchConditional(b *testing.B, l *Ledger, commands []*Command, found bool) {
	encoded := make([][]byte, len(commands))
	for i, cmd := range commands {
		var f Lookups
		var err error
		if found {
			if f, err = l.Check(b.Context(), cmd); err != nil {
				b.Fatal(err)
			}
		}
		if encoded[i], err = command.EncodeIndexed(cmd, f, nil); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		c := &l.applier.command
		if err := c.Decode(encoded[i%len(encoded)]); err != nil {
			b.Fatal(err)
		}
		if out, err := l.applier.checkPreconditionsWithRetry(&c.Write, c.Lookups); out != nil || err != nil {
			b.Fatal(out, err)
		}
		c.Reset()
	}
}
