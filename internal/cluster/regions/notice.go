package regions

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// noticeDelay is how long notices must be stable before they are logged, because members report
// their regions one at a time.
const noticeDelay = 3 * time.Second

// regionLayout counts the members and voters of each region, and the cluster's voters.
func regionLayout(members raft.Membership) (list []nodeapi.Region, voters int) {
	for _, x := range members.Members {
		vote := 1
		if x.Role.IsNonVoting() {
			vote = 0
		}
		voters += vote
		if x.Region == "" {
			continue
		}
		i, found := slices.BinarySearchFunc(list, x.Region, func(r nodeapi.Region, name string) int { return strings.Compare(r.Name, name) })
		if !found {
			list = slices.Insert(list, i, nodeapi.Region{Name: x.Region})
		}
		list[i].Members++
		list[i].Voters += vote
	}
	return list, voters
}

// buildNotices returns the warnings that follow from the layout and the settings.
func (m *Monitor) buildNotices(st *raft.Status) (out []nodeapi.RegionNotice) {
	add := func(kind, format string, args ...any) {
		out = append(out, nodeapi.RegionNotice{Kind: kind, Text: fmt.Sprintf(format, args...)})
	}
	list, voters := regionLayout(st.Members)
	for _, r := range list {
		switch {
		case len(list) == 1:
		case 2*r.Voters > voters:
			add("majority", "region %s holds a majority of the votes (%d of %d): if it is lost, writes stop until you run scribe region "+
				"failover, and the newest writes may be missing", r.Name, r.Voters, voters)
		case 2*r.Voters == voters:
			add("majority", "region %s holds half of the votes (%d of %d): if it is lost or cut off, writes stop", r.Name, r.Voters, voters)
		}
	}
	// A region of replicas may be listed for use after a failover, so warn only about regions that
	// would lead now.
	for _, name := range m.opts.Preferred {
		if slices.ContainsFunc(list, func(r nodeapi.Region) bool { return r.Name == name && r.Voters > 0 }) {
			break
		}
		add("preference", "regions.preferred names %s, which has no voter: the leader cannot be there", name)
	}
	var differing []uint64
	for _, r := range m.survey.rows {
		if r.differs && m.hasCurrentSurvey(st) {
			differing = append(differing, r.id)
		}
	}
	if len(differing) > 0 {
		add("preference", "regions.preferred differs between the leader and %s: each voter is ranked by its own "+
			"list; use the same list on all members", humanize.Nodes(differing))
	}
	return out
}

// noticeLog selects the notices that have not been logged yet.
type noticeLog struct {
	current, logged []nodeapi.RegionNotice
	since           time.Duration // when current was set
}

func (l *noticeLog) takeUnlogged(notices []nodeapi.RegionNotice, now time.Duration) (out []string) {
	if !slices.Equal(notices, l.current) {
		l.current, l.since = notices, now
	}
	if now-l.since < noticeDelay {
		return nil
	}
	for _, n := range notices {
		if !slices.Contains(l.logged, n) {
			out = append(out, n.Text)
		}
	}
	l.logged = notices
	return out
}
