package jsonfilter

import (
	"encoding/json"
	"os"
	"testing"
)

func hasCause(v Verdict, want Cause) bool {
	cause, isUncertain := v.Cause()
	return isUncertain && cause == want
}

func TestPathVectors(t *testing.T) {
	text, err := os.ReadFile("../../../sdk/testdata/paths.json")
	if err != nil {
		t.Fatal(err)
	}
	var vectors []struct {
		Filter, Value, Cause string
		Matches              bool
	}
	if err := json.Unmarshal(text, &vectors); err != nil || len(vectors) == 0 {
		t.Fatalf("the vectors are missing: %v", err)
	}
	for _, v := range vectors {
		set := Set{mustParse(t, v.Filter)}
		got := set.Test([]byte(v.Value))
		inSteps, _ := set.TestInSteps([]byte(v.Value), func() error { return nil })
		isCauseRight := hasCause(got, UnreadablePath) == (v.Cause == "path") && hasCause(got, UnreadableTime) == (v.Cause == "time")
		if got.IsMatch() != v.Matches || !isCauseRight || inSteps != got {
			t.Errorf("%+v: got verdict %d, and %d in steps", v, got, inSteps)
		}
	}
}

func TestWhereWithUnreadablePath(t *testing.T) {
	for where, want := range map[string]Verdict{
		"items.sku:x": pathMismatch, "a.b:2": pathMismatch, "tags:a": pathMismatch, "items.0.sku:x": match,
		"items.0.sku:y": mismatch, "items.size:1": mismatch, "user.name:x": mismatch, "tags:[]": mismatch, "tags:null": mismatch,
	} {
		condition, err := ParseWhere(where)
		if err != nil {
			t.Fatal(err)
		}
		if got := (Set{condition}).Test([]byte(payment)); got != want {
			t.Errorf("%s: got verdict %d, want %d", where, got, want)
		}
	}
}
