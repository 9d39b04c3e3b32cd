package access

import (
	"fmt"
	"reflect"
	"testing"
	"time"
)

func TestClosedTenantSurvivesTheManifest(t *testing.T) {
	var table *Table
	seq := uint64(0)
	apply := func(c Change, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		table, seq = table.With(c.Prefix, seq, c.Key, c.Value), seq+1
		for _, key := range c.Revoked {
			table, seq = table.With(c.Prefix, seq, key, nil), seq+1
		}
	}
	apply(table.Add(Key{Name: "root", Role: Admin, Secrets: []Secret{{}}}, "", time.Time{}))
	for i := range maxRevocations + 1 {
		apply(table.Add(Key{Name: fmt.Sprint("k", i), Role: Reader, Tenant: "acme", Prefixes: []string{fmt.Sprint(i%2, "/")}, Certificate: true}, "", time.Time{}))
	}
	open := table
	apply(table.CloseTenant("acme"))
	apply(table.CloseTenant("acme"))
	decoded, err := Decode(table.Encode())
	for _, table := range []*Table{table, decoded} {
		want := &Tenant{Name: "acme", Prefixes: []string{"0/", "1/"}, IsClosed: true}
		if got := table.Tenant("acme"); err != nil || !reflect.DeepEqual(got, want) || len(table.Keys()) != 1 {
			t.Errorf("got %+v, %v, want %+v", got, err, want)
		}
		if !table.IsClosed([]byte("1/a")) || table.IsClosed([]byte("2/a")) || !table.Revokes(open) {
			t.Error("the closing does not cover just the tenant's keys")
		}
	}
	if open.IsClosed([]byte("1/a")) || len(open.Tenant("acme").Keys) != maxRevocations+1 {
		t.Error("the closing has changed an earlier table")
	}
}
