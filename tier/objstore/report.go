package objstore

import (
	"fmt"
	"strings"
)

// Report lists the capabilities of a store. See Preflight.
type Report struct {
	Store           string
	ConditionalPuts bool // a second put of a key is rejected, even a concurrent one
	Ranges          bool // range reads return exactly the requested bytes
	Replaces        bool // If-Match is enforced on replace
	Lists           bool // new objects appear in listings
	ObjectLock      bool // retention is enforced
	LockWanted      bool
	Left            []string // scratch objects that could not be deleted
}

// Lacks returns the names of the wanted capabilities that the store lacks.
func (r Report) Lacks() []string {
	var out []string
	for _, c := range []struct {
		ok   bool
		what string
	}{
		{r.ConditionalPuts, "conditional puts"}, {r.Ranges, "exact range reads"}, {r.Replaces, "conditional overwrites"},
		{r.Lists, "consistent listings"}, {r.ObjectLock || !r.LockWanted, "Object Lock"},
	} {
		if !c.ok {
			out = append(out, c.what)
		}
	}
	return out
}

// Usable reports whether the store is safe for segments. It must never overwrite objects and must
// support range reads. If Object Lock is wanted, the store must support that too. The other
// capabilities are optional.
func (r Report) Usable() bool {
	return r.ConditionalPuts && r.Ranges && (r.ObjectLock || !r.LockWanted)
}

// String returns a one-line summary.
func (r Report) String() string {
	var b strings.Builder
	b.WriteString(r.Store)
	if lacks := r.Lacks(); len(lacks) == 0 {
		b.WriteString(" has all that is needed")
	} else {
		b.WriteString(" lacks " + strings.Join(lacks, ", "))
	}
	if len(r.Left) > 0 {
		fmt.Fprintf(&b, "; scratch objects that could not be deleted: %s", strings.Join(r.Left, ", "))
	}
	return b.String()
}
