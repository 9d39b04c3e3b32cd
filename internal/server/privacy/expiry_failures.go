package privacy

import (
	"slices"
	"strings"
)

// maxFailedTenants limits the names in a cursor, which must fit into a request.
const maxFailedTenants = 16

// expiryFailures lists the tenants that a run has skipped after an error. The run retries them after all
// others, and then returns a lasting error. Any client that follows the cursor thus fails only at the end.
type expiryFailures struct {
	Tenants    []string `json:"tenants"` // sorted
	IsRetrying bool     `json:"retrying,omitempty"`
}

func (f *expiryFailures) add(tenant string) {
	if len(f.Tenants) < maxFailedTenants {
		f.Tenants = append(f.Tenants, tenant)
	}
}

// selectTenants returns those of a run's tenants that its present pass covers.
func (f *expiryFailures) selectTenants(names []string) []string {
	if !f.IsRetrying {
		return names
	}
	var selected []string
	for _, name := range names {
		i, hasFailed := slices.BinarySearch(f.Tenants, name)
		followsFullList := i >= maxFailedTenants
		if hasFailed || followsFullList {
			selected = append(selected, name)
		}
	}
	return selected
}

// explain adds to the error of a tenant's retry which tenants remain.
func (f *expiryFailures) explain(tenant string, err error) error {
	failure := &StepError{Err: err, Prefix: "the expiry of the tenant " + tenant + " failed: "}
	next, _ := slices.BinarySearch(f.Tenants, tenant+"\x00")
	if later := f.Tenants[next:]; len(later) > 0 {
		failure.Suffix = "; it also failed for " + strings.Join(later, ", ")
	}
	if len(f.Tenants) >= maxFailedTenants {
		failure.Suffix += "; more tenants may have failed"
	}
	return failure
}
