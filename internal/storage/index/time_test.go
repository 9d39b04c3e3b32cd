package index

import (
	"bytes"
	"encoding/json"
	"os"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/storage/jsonfilter"
)

// Released auditors recompute the rows of documents, so an index must read exactly these forms.
func TestTimeGrammarIsFrozen(t *testing.T) {
	text, err := os.ReadFile("../../../sdk/testdata/times.json")
	if err != nil {
		t.Fatal(err)
	}
	var vectors struct {
		Forms []struct {
			Text    string
			UTC     time.Time
			Indexed bool
		}
	}
	if err := json.Unmarshal(text, &vectors); err != nil || len(vectors.Forms) == 0 {
		t.Fatalf("the vectors are missing: %v", err)
	}
	d := define(t, "at:time")
	for _, v := range vectors.Forms {
		document, _ := json.Marshal(map[string]string{"at": v.Text})
		tuples, outcome := d.Tuples([]byte("k"), &Value{Bytes: document})
		if v.Indexed && (outcome != Indexed || !bytes.Equal(tuples[0], appendTime(nil, v.UTC))) {
			t.Errorf("%q: got outcome %d and %x, want a row for %v", v.Text, outcome, tuples, v.UTC)
		}
		if !v.Indexed && outcome != WrongType {
			t.Errorf("%q: got outcome %d, want no row", v.Text, outcome)
		}
		if _, err := d.Span(Query{Eq: []string{v.Text}}); (err == nil) != v.Indexed {
			t.Errorf("%q as the value of a query: got error %v", v.Text, err)
		}
	}
}

func TestPlanMissesNoTimeThatOnlyFiltersRead(t *testing.T) {
	for _, c := range []struct {
		filter                  string
		wrongTypes              uint64
		hasSupplement, wantPlan bool
	}{
		{`at >= date("2026-04-01")`, 0, false, true},
		{`at >= date("2026-04-01")`, 1, false, false},
		{`at >= date("2026-04-01")`, 1, true, true},
		{`at in [date("2026-04-01")]`, 1, false, false},
		{`at == "2026-04-01"`, 1, false, true},
		{`at == "2026-04-01T10:00Z"`, 1, true, false},
		{`date("2026-04-01") in at`, 0, false, false},
		{`date("2026-04-01") in at`, 0, true, true},
	} {
		condition, err := jsonfilter.Parse(c.filter)
		if err != nil {
			t.Fatal(err)
		}
		x := &Index{Definition: define(t, "at:time"), Ready: true, Supplement: Supplement{Exists: c.hasSupplement}}
		x.Outcomes[WrongType] = c.wrongTypes
		if _, ok := NewPlan(x, jsonfilter.Set{condition}); ok != c.wantPlan {
			t.Errorf("%+v: got %t", c, ok)
		}
	}
}
