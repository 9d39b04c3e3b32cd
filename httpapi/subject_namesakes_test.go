package httpapi

import "testing"

// The key store is not asked about that many subjects, so the report cannot be complete.
func TestTooManyUnsearchedNamesakes(t *testing.T) {
	if reason := explainUnsearched(t.Context(), nil, make([]namesake, maxStoreLookups+1)); reason == "" {
		t.Error("the report is called complete")
	}
}
