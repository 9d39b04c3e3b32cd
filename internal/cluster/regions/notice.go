package regions

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// settled is how long notices must stay the same before they are logged: members tell their regions one by one.
const settled = 3 * time.Second

// layout counts the members and voters of each region, and the voters of the cluster.
func layout(members raft.Membership) (list []nodeapi.Region, voters int) {
	for _, x := range members.Members {
		vote := 1
		if x.Role.Learns() {
			vote = 0
		}
		if voters += vote; x.Region == "" {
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

// notices says what follows from the layout and the settings.
func (m *Monitor) notices(st *raft.Status) (out []nodeapi.RegionNotice) {
	add := func(kind, format string, args ...any) {
		out = append(out, nodeapi.RegionNotice{Kind: kind, Text: fmt.Sprintf(format, args...)})
	}
	list, voters := layout(st.Members)
	for _, r := range list {
		switch {
		case len(list) == 1:
		case 2*r.Voters > voters:
			add("majority", "region %s holds a majority of the votes (%d of %d): if it is lost, writes stop until you run scribe region "+
				"failover, and the newest may be missing", r.Name, r.Voters, voters)
		case 2*r.Voters == voters:
			add("majority", "region %s holds half of the votes (%d of %d): if it is lost or cut off, writes stop", r.Name, r.Voters, voters)
		}
	}
	// A region of replicas may stand in the list for the time after a fail-over. So only one that would lead now is worth a word.
	for _, name := range m.opts.Preferred {
		if slices.ContainsFunc(list, func(r nodeapi.Region) bool { return r.Name == name && r.Voters > 0 }) {
			break
		}
		add("preference", "regions.preferred names %s, where no member votes: the leader cannot stand there", name)
	}
	var differing []string
	for _, r := range m.survey.rows {
		if r.differs && m.informed(st) {
			differing = append(differing, "node "+strconv.FormatUint(r.id, 10))
		}
	}
	if len(differing) > 0 {
		add("preference", "regions.preferred differs between the leader and %s: each voter is ranked by its own list; give all the same",
			strings.Join(differing, ", "))
	}
	return out
}

// noticeLog picks the notices that the log has not had yet.
type noticeLog struct {
	current, logged []nodeapi.RegionNotice
	since           time.Duration // of current
}

func (l *noticeLog) news(notices []nodeapi.RegionNotice, now time.Duration) (out []string) {
	if !slices.Equal(notices, l.current) {
		l.current, l.since = notices, now
	}
	if now-l.since < settled {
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
