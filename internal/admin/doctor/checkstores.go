package doctor

import (
	"fmt"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/cluster/runbook"
)

// reportOwner reports a node's message about a store that its cluster only reads, and reports whether
// the message is about such a store. No step discards an entry: while the archive has entries that the
// ledger lacks, the steps leave that archive as it is.
func (d *diagnosis) reportOwner(u Urgency, h runbook.Heading, n *Node, message string) bool {
	kind := map[runbook.Heading]string{runbook.StoreAway: "archive", runbook.KeyStore: "keys"}[h]
	if d.best == nil {
		return false
	}
	stores := d.best.Status.Stores // the other members may not have seen the leader's takeover yet
	if !slices.ContainsFunc(stores, func(s client.StoreOwner) bool { return s.Kind == kind && s.IsReader }) {
		return false
	}
	hasOtherOwner := slices.ContainsFunc(stores, func(s client.StoreOwner) bool {
		return s.IsReader && s.Cluster != d.best.Status.ClusterID
	})
	if d.leader == 0 && !hasOtherOwner {
		// Only a leader resumes a store, and the lack of one has a finding of its own.
		return true
	}
	if !d.mayOfferTakeover() {
		// The node's own remedy ends in a takeover.
		message, _, _ = strings.Cut(message, "; give this cluster a store of its own")
	}
	evidence := n.name() + ": " + message
	if at := slices.IndexFunc(stores, func(s client.StoreOwner) bool { return s.SurplusEntries > 0 }); at >= 0 {
		d.addFinding(u, runbook.OtherOwner, "the archive has entries that this ledger lacks", evidence, keepSurplus(stores[at])...)
		return true
	}
	const problem = "another cluster owns a store, so this one only reads it"
	if !d.mayOfferTakeover() {
		d.addFinding(u, runbook.OtherOwner, problem, evidence, d.declareLostSteps()...)
		return true
	}
	d.addFinding(u, runbook.OtherOwner, problem, evidence,
		Step{"Only if this cluster should be the owner, and is no rehearsal: take the stores. That drops no entry, " +
			"but withdraws the other cluster's pending erasures; the command lists them, and you must repeat the real ones",
			"scribe store take" + d.bestEndpoint()})
	return true
}

// keepSurplus returns the ways to continue without losing the entries that only an archive has.
func keepSurplus(s client.StoreOwner) []Step {
	archive := humanize.ShellWord(s.Store)
	return []Step{
		{fmt.Sprintf("Read the %d entries that only the archive has. They may include erasures, whose values are still readable here", s.SurplusEntries),
			fmt.Sprintf("scribe entries --from %d --bucket %s", s.SurplusFrom, archive)},
		{fmt.Sprintf("If their cluster is lost and you need them: save this cluster's own writes with scribe entries --from %d --json, stop it, "+
			"keep its data directories, and restore into empty ones", s.SurplusFrom), "scribe-node --restore-from " + archive},
		{"Otherwise give this cluster an archive of its own: copy the segments, set tier.dir or tier.s3 to the copy, and restart each node",
			"scribe tier copy " + archive + " NEW_STORE --segments-only"},
	}
}
