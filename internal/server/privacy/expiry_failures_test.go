package privacy

import (
	"fmt"
	"slices"
	"testing"
)

func TestRetryCoversMoreFailuresThanACursorLists(t *testing.T) {
	failures := expiryFailures{IsRetrying: true}
	var names []string
	for i := range maxFailedTenants + 3 {
		names = append(names, fmt.Sprintf("tenant-%02d", i))
	}
	for _, name := range names[1:] {
		failures.add(name)
	}
	if got := failures.selectTenants(names); !slices.Equal(got, names[1:]) {
		t.Errorf("got %v", got)
	}
}
