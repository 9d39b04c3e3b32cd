package objstore

import (
	"fmt"
	"strings"
)

// Report says what a store can do; see Preflight.
type Report struct {
	Store            string
	ConditionalPuts  bool // a second put of a key is refused, also of two at once
	ConditionalParts bool // the same for objects made of parts
	Checksums        bool // bytes that do not match their SHA-256 are refused
	Ranges           bool // a range is exactly what was asked for
	Replaces         bool // If-Match holds for objects that may be replaced
	Lists            bool // what was put is listed
	ObjectLock       bool // retention would be honoured
	LockWanted       bool
	Left             []string // scratch objects that could not be deleted
}

// Lacks names what the store lacks of what was wanted.
func (r Report) Lacks() []string {
	var out []string
	for _, c := range []struct {
		ok   bool
		what string
	}{
		{r.ConditionalPuts, "conditional puts"}, {r.ConditionalParts, "conditional completion of uploads"},
		{r.Checksums, "SHA-256 checksums"}, {r.Ranges, "exact range reads"}, {r.Replaces, "conditional overwrites"},
		{r.Lists, "listings of what was just put"}, {r.ObjectLock || !r.LockWanted, "Object Lock"},
	} {
		if !c.ok {
			out = append(out, c.what)
		}
	}
	return out
}

// Usable says whether segments may be entrusted to the store: nothing it holds is overwritten, it reads by range, and it
// locks what is to be locked. What it lacks beside that is made up for by reading back.
func (r Report) Usable() bool {
	return r.ConditionalPuts && r.ConditionalParts && r.Ranges && (r.ObjectLock || !r.LockWanted)
}

// String is the report in one line.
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
