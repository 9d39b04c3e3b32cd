package jsonfilter

import (
	"encoding/json"
	"os"
	"strings"
	"testing"
	"time"
)

func TestTimeVectors(t *testing.T) {
	text, err := os.ReadFile("../../../sdk/testdata/times.json")
	if err != nil {
		t.Fatal(err)
	}
	var vectors struct {
		Forms    []struct{ Text, UTC string }
		Verdicts []struct {
			Filter, Value    string
			Matches, Counted bool
		}
	}
	if err := json.Unmarshal(text, &vectors); err != nil || len(vectors.Forms) == 0 || len(vectors.Verdicts) == 0 {
		t.Fatalf("the vectors are missing: %v", err)
	}
	for _, v := range vectors.Forms {
		got := ""
		if at, ok := parseTime(v.Text); ok {
			got = at.UTC().Format(time.RFC3339Nano)
		}
		if got != v.UTC {
			t.Errorf("%q: got %q, want %q", v.Text, got, v.UTC)
		}
	}
	for _, v := range vectors.Verdicts {
		set := Set{mustParse(t, v.Filter)}
		got := set.Test([]byte(v.Value))
		inSteps, _ := set.TestInSteps([]byte(v.Value), func() error { return nil })
		if got.IsMatch() != v.Matches || hasCause(got, UnreadableTime) != v.Counted || inSteps != got {
			t.Errorf("%+v: got verdict %d, and %d in steps", v, got, inSteps)
		}
	}
}

func TestFractionOfAnyLength(t *testing.T) {
	got, ok := parseTime("2026-04-01T12:15:00." + strings.Repeat("1", 1<<20) + "+02")
	if want := time.Date(2026, 4, 1, 10, 15, 0, 111_111_111, time.UTC); !ok || !got.Equal(want) {
		t.Errorf("got %v, %t", got, ok)
	}
}
