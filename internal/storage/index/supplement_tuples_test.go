package index

import (
	"reflect"
	"strconv"
	"strings"
	"testing"
)

func TestSupplementMarksAmbiguousFields(t *testing.T) {
	for _, c := range []struct {
		fields, value string
		isMarked      bool
	}{
		{"c", `{"c":"y","c":"x"}`, true},
		{"c", `{"c":null,"\u0063":"x"}`, true},
		{"c d", `{"c":"y","c":"x"}`, true},
		{"a.b", `{"a":{"b":"y"},"a":{"b":"x"}}`, true},
		{"a.0.b", `{"a":[{"b":"y","b":"x"}]}`, true},
		{"a.b", `{"a":[[{"b":"x"}]]}`, true},
		{"a.b", `{"a":[{"b":"y"},[{"b":"x"}]]}`, true},
		{"a.b", `{"a.b":"x"}`, true},
		{"a.b.c", `{"a.b":{"c":"x"}}`, true},
		{"a.b.c", `{"a":{"b":{"c":"y"},"b.c":"x"}}`, true},
		{"c", `{"c":1.50}`, true},
		{"c d", `{"c":15e-1}`, true},

		{"c", `{"c":"x","d":1,"d":2,"cc":1,"c.d":1,"":[[1]]}`, false},
		{"a.b", `{"a":[{"b":"x"},1,{}],"a.":1,"a.bc":1,"a.b.c":1}`, false},
		{"a.0.b", `{"a":[{"b":"x"},[1],{"b":1,"b":2}]}`, false},
		{"c", `{"c":[1.5,-0.05,10,42.0,1e3,0.0,"1.50"]}`, false},
		{"c:number", `{"c":1.50}`, false},
	} {
		d, key := define(t, strings.Fields(c.fields)...), []byte("k")
		for _, isEncrypted := range []bool{false, true} {
			if isEncrypted && !c.isMarked {
				continue // An encrypted document always has a row.
			}
			var want []Tuple
			if c.isMarked {
				want = []Tuple{Marker()}
			}
			v := Value{Bytes: []byte(c.value), IsEncrypted: isEncrypted}
			_, outcome := d.Tuples(key, &v)
			if got := d.SupplementTuples(Supplement{true, 1}, key, &v, outcome); !reflect.DeepEqual(got, want) {
				t.Errorf("%s of %s (encrypted: %t): got %q, want %q", c.fields, c.value, isEncrypted, got, want)
			}
		}
	}
}

// Otherwise a batch of such documents, which an index without a supplement accepts, has too many rows.
func TestSupplementMarksDocumentWithTooManyRowBytes(t *testing.T) {
	d, key := define(t, "t"), []byte(strings.Repeat("k", 2000))
	for values, wantTuples := range map[int]int{100: 100, 200: 1} {
		elements := make([]string, values)
		for i := range elements {
			elements[i] = strconv.Itoa(i)
		}
		v := Value{Bytes: []byte(`{"t":[` + strings.Join(elements, ",") + "]}")}
		got := d.SupplementTuples(Supplement{Exists: true}, key, &v, MissingField)
		if len(got) != wantTuples || wantTuples == 1 && !reflect.DeepEqual(got[0], Marker()) {
			t.Errorf("%d values: got %d tuples, want %d", values, len(got), wantTuples)
		}
	}
}

func TestSupplementMarksDocumentWithTooManyValues(t *testing.T) {
	d, key, elements := define(t, "t"), []byte("k"), make([]string, MaxRowsPerDocument+1)
	for i := range elements {
		elements[i] = strconv.Itoa(i)
	}
	v := Value{Bytes: []byte(`{"t":[` + strings.Join(elements, ",") + "]}")}
	_, outcome := d.Tuples(key, &v)
	if got := d.SupplementTuples(Supplement{Exists: true}, key, &v, outcome); !reflect.DeepEqual(got, []Tuple{Marker()}) {
		t.Errorf("got %d tuples, want the marker alone", len(got))
	}
}
