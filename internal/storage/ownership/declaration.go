package ownership

import "slices"

// The original of a restored cluster knows none of the new members' addresses, so the archive is
// the only place where it can learn that it has been replaced. From feature level 9, the archive's
// record therefore carries the operator's declaration that the original is lost.

// maxPredecessors limits Record.Predecessors.
const maxPredecessors = 16

// HasDeclaredLost reports whether the owner is a restored cluster that has declared the given
// cluster lost. That covers every earlier owner, because a restore may take several attempts.
func (r *Record) HasDeclaredLost(ledger, cluster string) bool {
	if r.Kind != Archive || r.Ledger != ledger || r.Cluster == cluster || r.Declaration.Restored.IsZero() {
		return false
	}
	// A ledger is named after its first cluster, which a bucket that was created again does not list.
	isFirstCluster := cluster == ledger
	return isFirstCluster || slices.Contains(r.earlierOwners(), cluster)
}

// earlierOwners returns Predecessors, or the part of it that a takeover below level 9 has recorded.
func (r *Record) earlierOwners() []string {
	if r.Predecessors == nil && r.Previous != "" {
		return []string{r.Previous}
	}
	return r.Predecessors
}

// predecessorsOf returns the Predecessors with which cluster succeeds the owner in r. The result is
// not nil.
func (r *Record) predecessorsOf(cluster string) []string {
	if r.Cluster == "" {
		return []string{}
	}
	owners := append([]string{r.Cluster}, r.earlierOwners()...)
	if at := slices.Index(owners, cluster); at >= 0 {
		// The cluster takes the store back. Its declaration was not about the owners in between.
		owners = owners[at+1:]
	}
	return owners[:min(len(owners), maxPredecessors)]
}

// declaration calls Options.Declaration, if that is set.
func (k *Keeper) declaration() Declaration {
	if k.opts.Declaration == nil {
		return Declaration{}
	}
	return k.opts.Declaration()
}

// lacksDeclaration reports whether this cluster has made a declaration that is not in r.
func (k *Keeper) lacksDeclaration(r *Record) bool {
	return !k.declaration().Restored.IsZero() && r.Declaration.Restored.IsZero()
}
