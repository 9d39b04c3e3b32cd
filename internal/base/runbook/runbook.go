package runbook

import "strings"

// Heading is the title of a section of the runbook.
type Heading string

// The headings that messages and findings lead to.
const (
	MajorityLost     Heading = "A majority is lost"
	AddressesChanged Heading = "All addresses changed"
	FullDisk         Heading = "A full disk"
	WrongClock       Heading = "A wrong clock"
	DamagedDisk      Heading = "A damaged disk"
	StoreAway        Heading = "The store is away"
	Restore          Heading = "A restore elsewhere"
	MemberDown       Heading = "A member is down"
	DoesNotStart     Heading = "A node does not start"
	NotReady         Heading = "A node is not ready"
	Refused          Heading = "The cluster refuses a node"
	TwoClusters      Heading = "Two clusters answer"
	Upgrade          Heading = "An upgrade is not finished"
	RegionBehind     Heading = "A region is behind"
	RegionLayout     Heading = "Votes and regions"
	Failover         Heading = "A fail-over"
	OpenFiles        Heading = "Too many open files"
	NotSigned        Heading = "Checkpoints are not signed"
	Certificate      Heading = "A certificate expires"
	OpenPort         Heading = "A port is open"
	AuditGaps        Heading = "The audit file has gaps"
	CannotAsk        Heading = "A node cannot be asked"
	Other            Heading = "Any other fault"
)

// Link is the page with the heading's anchor.
func (h Heading) Link() string {
	return "docs/runbook.md#" + strings.ReplaceAll(strings.ToLower(string(h)), " ", "-")
}

// LinkFor is the Link where there is a problem, and else empty.
func (h Heading) LinkFor(problem string) string {
	if problem == "" {
		return ""
	}
	return h.Link()
}

// OfDetail returns the heading for the detail of a node or a member; Other for an error that has none of its own.
func OfDetail(detail string) Heading {
	// The first match counts. Messages that quote another machine or file come before the causes, and those before their effects.
	for _, row := range []struct {
		heading Heading
		phrases []string
	}{
		{Failover, []string{"this node is fenced", "promised to a fail-over", "cluster of a fail-over", "regions.fence_after"}},
		{TwoClusters, []string{"two ledgers have the name"}},
		{AuditGaps, []string{"the audit file cannot be written"}},
		{NotSigned, []string{"does not agree with this ledger", "the witness policy", "no newer checkpoint"}},
		{StoreAway, []string{"the archive cannot be served", "newer publications cannot be served"}},
		{OpenFiles, []string{"too many open files"}},
		{FullDisk, []string{"disk is full", "no space", "have disk space", "quota exceeded"}},
		{Upgrade, []string{"program is too old"}},
		{Refused, []string{"the cluster refuses this node", "was removed from the cluster", "its data directory is new, and", "was put back"}},
		{DamagedDisk, []string{"corrupt: ", "has diverged", "rebuilding from peers", "is being rebuilt", "segments cannot be written",
			"input/output error", "read-only file system"}},
		{WrongClock, []string{"node's clock shows", "clocks differ", "is ahead of the clock"}},
		{NotReady, []string{"has not caught up", "this node is starting", "this node is joining", "this node founds", "has agreed to found",
			"discovery: ", "this node looks", "this node reads the archive", "this node is fetching"}},
		{MajorityLost, []string{"knows of no leader"}},
	} {
		for _, phrase := range row.phrases {
			if strings.Contains(detail, phrase) {
				return row.heading
			}
		}
	}
	return Other
}

// OfTier returns the heading for a problem of the cold tier.
func OfTier(problem string) Heading {
	switch {
	case strings.Contains(problem, "was restored from this store"):
		return Restore
	case strings.Contains(problem, "corrupt: "):
		return DamagedDisk
	}
	return StoreAway
}

// OfDamage returns the heading for a bad copy of a segment: a "file", an "object", or an "upload" that fails.
func OfDamage(what, problem string) Heading {
	if what == "upload" {
		return OfTier(problem)
	}
	return DamagedDisk
}
