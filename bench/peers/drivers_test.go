package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/bench/internal/localnode"
)

// A driver sees only its own fields and the load, which depends on the row alone. Equal drivers
// therefore do the same work.
func TestBothBuildsDoTheSameWork(t *testing.T) {
	var rows []row
	for name := range strings.SplitSeq(rowNames, ", ") {
		rows = append(rows, row{name: name, members: 1}, row{name: name, members: 3})
	}
	procs := []*localnode.Process{{}}
	describe := func(b *bench, r row, name string) string {
		d, err := b.driverOn(&cluster{name: name, procs: procs}, r, name)
		if err != nil {
			t.Fatalf("%s, %s: %v", r.id(), name, err)
		}
		if clients, ok := d.(goClients); ok && clients.verifies != r.isVerified() {
			t.Errorf("%s: %s verifies is %v", r.id(), name, clients.verifies)
		}
		return fmt.Sprintf("%#v", d) // Unlike reflect.DeepEqual, this compares functions too.
	}
	for _, follow := range []bool{false, true} {
		b := &bench{Options: Options{Follow: follow}}
		for _, r := range rows {
			if r.name == "raft" {
				continue // It runs in this process, and not in a node's binary.
			}
			if takesPart("before", r) != takesPart("scribe", r) {
				t.Errorf("%s: only one build takes part", r.id())
			}
			current, earlier := describe(b, r, "scribe"), describe(b, r, "before")
			if current != earlier {
				t.Errorf("%s, follow %v:\nscribe has %s\nbefore has %s", r.id(), follow, current, earlier)
			}
		}
	}
}
