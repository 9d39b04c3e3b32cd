package identity

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
)

// RefusedError says that a data directory must not be used as asked: it is another node's, or parts of it are missing.
type RefusedError struct {
	Dir    string
	Reason string // what is wrong and what to do
}

func (e *RefusedError) Error() string { return fmt.Sprintf("data directory %s: %s", e.Dir, e.Reason) }

// Check refuses a directory, dir, that is another node's than that with the id node, or of another cluster than the one that a
// configuration lists. No founders in the configuration fit every cluster. The error is a *RefusedError.
func (r *Record) Check(dir string, node uint64, configured []bootstrap.Founder) error {
	refuse := func(format string, args ...any) error {
		return &RefusedError{Dir: dir, Reason: fmt.Sprintf(format, args...)}
	}
	if r.NodeID != node {
		return refuse("it belongs to node %d, and this is node %d; use another directory, or node id %d", r.NodeID, node, r.NodeID)
	}
	switch own := r.Listed(); {
	case len(configured) == 0 || slices.Equal(bootstrap.NewPlan(configured, [32]byte{}).Founders, own):
	case len(own) == 0:
		return refuse("it belongs to a node that joined its cluster, %s, and the configuration says that %s found one; use "+
			"another directory, or leave the list away", r.ClusterID, bootstrap.List(configured))
	case r.Recovered != nil && len(r.Recovered.Members) > 0:
		return refuse("it was recovered with the members %s, and the configuration says %s; use that list, or none",
			bootstrap.List(own), bootstrap.List(configured))
	default:
		return refuse("its cluster was founded by %s, and the configuration says %s; use another directory, or the list it "+
			"was founded with%s", bootstrap.List(own), bootstrap.List(configured), absentAgain(configured, own))
	}
	return nil
}

// Listed are the members that a configuration may list for this directory: those that it was recovered with, else the
// founders.
func (r *Record) Listed() []bootstrap.Founder {
	if r.Recovered == nil || len(r.Recovered.Members) == 0 {
		return append(r.Founders(), foundersOf(r.FormerFounders)...) // at most one of them has any
	}
	out := make([]bootstrap.Founder, len(r.Recovered.Members))
	for i, m := range r.Recovered.Members {
		out[i] = bootstrap.Founder{NodeID: m.NodeID, RaftAddr: m.RaftAddr}
	}
	return out
}

// absentAgain is the flag that is missing beside a list of founders that names all who founded the cluster, and some who were
// declared absent then. Empty: that is not what is wrong with the list.
func absentAgain(configured, founded []bootstrap.Founder) string {
	var absent []string
	for _, f := range configured {
		if !slices.Contains(founded, f) {
			absent = append(absent, strconv.FormatUint(f.NodeID, 10))
		}
	}
	if len(configured)-len(absent) != len(founded) {
		return ""
	}
	return ": --initial-absent " + strings.Join(absent, ",")
}
