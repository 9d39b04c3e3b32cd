package privacy

import (
	"testing"
)

// The key store is not asked about that many subjects, so the report cannot be complete.
func TestTooManyUnsearchedNamesakes(t *testing.T) {
	if reason := new(Service).explainUnsearched(t.Context(), make([]namesake, maxStoreLookups+1)); reason == "" {
		t.Error("the report is called complete")
	}
}
