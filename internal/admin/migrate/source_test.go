package migrate

import "testing"

func TestTransactionIsSplitByItsBytes(t *testing.T) {
	value := make([]byte, maxTransactionBytes/2-1000)
	var parts []*transaction
	emit := func(part *transaction) error {
		parts = append(parts, part)
		return nil
	}
	rest := &transaction{revision: 7}
	for _, key := range []string{"a", "b", "c"} {
		if err := rest.add(change{key: key, value: value}, emit); err != nil {
			t.Fatal(err)
		}
	}
	if len(parts) != 1 || len(parts[0].changes) != 2 || parts[0].Part != 1 || !parts[0].Continued {
		t.Fatalf("got %d parts, want a continued first part with two changes", len(parts))
	}
	if len(rest.changes) != 1 || rest.changes[0].key != "c" || rest.Part != 2 || rest.Continued {
		t.Errorf("the rest has %d changes and the origin %+v", len(rest.changes), rest.origin)
	}
}
