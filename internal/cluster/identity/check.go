package identity

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
)

// A RefusedError reports that a data directory cannot be used as requested, for example because it
// belongs to another node or is incomplete.
type RefusedError struct {
	Dir    string
	Reason string // the problem and its remedy

	IsNewer bool // a newer version wrote the directory
}

func (e *RefusedError) Error() string { return fmt.Sprintf("data directory %s: %s", e.Dir, e.Reason) }

// Check returns a *RefusedError if dir belongs to another node, or if its cluster's initial members
// differ from the configured list. An empty list matches every cluster.
func (r *Record) Check(dir string, node uint64, configured []bootstrap.InitialMember) error {
	refuse := func(format string, args ...any) error {
		return &RefusedError{Dir: dir, Reason: fmt.Sprintf(format, args...)}
	}
	if r.NodeID != node {
		return refuse("the directory belongs to node %d, but this is node %d; start with --node-id %[1]d, or use another directory", r.NodeID, node)
	}
	switch own := r.Listed(); {
	case len(configured) == 0 || slices.Equal(bootstrap.NewPlan(configured, [32]byte{}).Members, own):
	case len(own) == 0:
		return refuse("the directory belongs to a node that joined cluster %s, but the configuration lists the initial "+
			"members %s; use another directory, or remove the list", r.ClusterID, bootstrap.List(configured))
	case r.Recovered != nil && len(r.Recovered.Members) > 0:
		return refuse("the directory was recovered with the members %s, but the configuration lists %s; use the former list, or none",
			bootstrap.List(own), bootstrap.List(configured))
	default:
		return refuse("the directory's cluster was bootstrapped by %s, but the configuration lists %s; use another "+
			"directory, or the original list%s", bootstrap.List(own), bootstrap.List(configured), initialAbsentHint(configured, own))
	}
	return nil
}

// Listed returns the members that the configuration may list for this directory: those set by a
// recovery, or otherwise the initial members.
func (r *Record) Listed() []bootstrap.InitialMember {
	if r.Recovered == nil || len(r.Recovered.Members) == 0 {
		return append(r.InitialMembers(), toInitialMembers(r.FormerFounders)...) // at most one of the two is non-empty
	}
	out := make([]bootstrap.InitialMember, len(r.Recovered.Members))
	for i, m := range r.Recovered.Members {
		out[i] = bootstrap.InitialMember{NodeID: m.NodeID, RaftAddr: m.RaftAddr}
	}
	return out
}

// initialAbsentHint returns the --initial-absent flag that the configuration is missing. That
// applies if configured lists the actual initial members plus members that were declared absent.
// Otherwise it returns "".
func initialAbsentHint(configured, founded []bootstrap.InitialMember) string {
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
