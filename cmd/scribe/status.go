package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

// memberTimeout bounds the wait for one member's own word.
const memberTimeout = 2 * time.Second

// impatient is for what every node answers from memory: one that does not is passed over, be it there or not.
func impatient() client.Options { return client.Options{Rounds: 2, AttemptTimeout: memberTimeout} }

// statusCmd implements scribe status.
type statusCmd struct {
	conn *connector
	out  *printer
}

func newStatusCommand(run *runner, conn *connector, out *printer) *cobra.Command {
	sc := &statusCmd{conn: conn, out: out}
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Tell how the cluster and its members are",
		Long: `Status asks a node for the members of its cluster, and then every member, at the other endpoints and at the HTTP
addresses that the cluster has of them, how it is itself. MATCH and LAG, in log entries, and HEALTHY are the leader's
word; STATE and APPLIED are each member's own.`,
		Example: `  scribe status
  scribe status --endpoint http://10.0.0.2:8001 --json`,
		Args: cobra.NoArgs,
	}
	return run.withClientOptions(cmd, impatient(), sc.run)
}

func (sc *statusCmd) run(ctx context.Context, c *client.Client, _ []string) error {
	view, err := sc.conn.queryCluster(ctx, c)
	if err != nil {
		return err
	}
	if sc.out.json {
		return sc.printJSON(view)
	}
	return sc.printTable(view)
}

// viewCluster asks a node for the members, and then each of them.
func (cn *connector) queryCluster(ctx context.Context, c *client.Client) (clusterView, error) {
	first, err := c.Status(ctx)
	if err != nil {
		return clusterView{}, err
	}
	r, err := cn.resolveTarget()
	if err != nil {
		return clusterView{}, err
	}
	o, err := r.options(client.Options{Rounds: 1})
	if err != nil {
		return clusterView{}, err
	}
	view := askMembers(ctx, first, r.places(first), o)
	if view.first.ClusterID != first.ClusterID { // the first one belongs to none yet, and another one does
		view = askMembers(ctx, view.first, r.places(view.first), o)
	}
	return view, nil
}

// places are the URLs at which members may be: the endpoints, and the addresses that the cluster has, in the endpoints'
// scheme.
func (r *reach) places(s *client.Status) []string {
	urls, scheme := slices.Clone(r.endpoints), "http"
	if len(urls) > 0 && strings.HasPrefix(strings.TrimSpace(urls[0]), "https://") {
		scheme = "https"
	}
	for _, m := range s.Members {
		if m.HTTPAddr != "" && m.NodeID != s.NodeID {
			urls = append(urls, scheme+"://"+m.HTTPAddr)
		}
	}
	slices.Sort(urls)
	return slices.Compact(urls)
}

// clusterView is a cluster as its members tell of it.
type clusterView struct {
	first  *client.Status            // the first answer
	leader *client.Status            // the leader's own, or the first answer if the leader gave none
	own    map[uint64]*client.Status // by node id; none for a member that did not answer
	why    map[string]string         // by address: why there is no answer, where that is not for want of a node
}

// askMembers asks at all places at once.
func askMembers(ctx context.Context, first *client.Status, places []string, o client.Options) clusterView {
	ctx, cancel := context.WithTimeout(ctx, memberTimeout)
	defer cancel()
	answers, errs := make([]*client.Status, len(places)), make([]error, len(places))
	var asked sync.WaitGroup
	for i, place := range places {
		asked.Go(func() {
			c, err := client.New([]string{place}, o)
			if err != nil {
				errs[i] = err
				return
			}
			defer c.CloseIdleConnections()
			answers[i], errs[i] = c.Status(ctx)
		})
	}
	asked.Wait()
	for _, s := range answers {
		if s != nil && first.ClusterID == "" {
			first = s
		}
	}
	view := clusterView{first: first, leader: first, own: map[uint64]*client.Status{first.NodeID: first}, why: map[string]string{}}
	for i, err := range errs {
		_, at, _ := strings.Cut(places[i], "://")
		var answer *client.Error
		switch {
		case errors.Is(err, client.ErrKeyInClear):
			view.why[at] = "not asked: the key would cross the network without TLS"
		case errors.As(err, &answer):
			view.why[at] = "no answer: " + cmp.Or(string(answer.Code), http.StatusText(answer.Status))
		}
	}
	for _, s := range answers {
		// The node there may be one of another cluster. One that belongs to none yet says why that is.
		if s != nil && (s.ClusterID == first.ClusterID || s.ClusterID == "" && view.own[s.NodeID] == nil) {
			view.own[s.NodeID] = s
		}
	}
	for _, s := range view.own {
		if s.Leader == s.NodeID && s.Term >= view.leader.Term {
			view.leader = s
		}
	}
	return view
}

func (sc *statusCmd) printTable(v clusterView) error {
	l := v.leader
	leader := "no leader"
	if l.Leader != 0 {
		leader = fmt.Sprintf("leader %d", l.Leader)
	}
	fmt.Fprintf(sc.out.stdout, "cluster %s  %s, term %d\n", humanize.Address(l.ClusterID), leader, l.Term)
	fmt.Fprintf(sc.out.stdout, "ledger  %d entries, root %s\n", l.TreeSize, l.Root)
	fmt.Fprintf(sc.out.stdout, "log     %d to %d, committed %d\n\n", l.FirstIndex, l.LastIndex, l.CommitIndex)
	if len(l.Members) == 0 {
		return sc.printStandaloneNodes(v)
	}
	w := tabwriter.NewWriter(sc.out.stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "NODE\t"+regionCell(l.Members, "REGION")+"ROLE\tHEALTHY\tMATCH\tLAG\tAPPLIED\tHTTP\tRAFT\tSTATE")
	for _, m := range l.Members {
		applied, state := "-", humanize.Key(cmp.Or(v.why[m.HTTPAddr], "no answer"))
		if own := v.own[m.NodeID]; own != nil {
			applied, state = fmt.Sprint(own.AppliedIndex), stateOf(own)
		}
		healthy, match, lag := "-", "-", "-"
		if l.Leader == l.NodeID || m.NodeID == l.NodeID { // else nobody knows
			healthy, match, lag = yesNo(m.Healthy), fmt.Sprint(m.MatchIndex), fmt.Sprint(m.Lag)
		}
		fmt.Fprintf(w, "%d\t%s%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n", m.NodeID, regionCell(l.Members, m.Region),
			humanize.Key(m.Role), healthy, match, lag, applied, humanize.Address(m.HTTPAddr), humanize.Address(m.RaftAddr), state)
	}
	if err := w.Flush(); err != nil {
		return err
	}
	if _, known := v.own[l.Leader]; !known && l.Leader != 0 {
		fmt.Fprintf(sc.out.stdout, "\nThe leader did not answer: this is what node %d knows.\n", l.NodeID)
	}
	s := v.informed()
	sc.out.printMemberNotes(s.Members)
	sc.out.printRegionNotes(s.Regions)
	if s.Upgrade != nil && s.Upgrade.State != "done" {
		fmt.Fprintf(sc.out.stdout, "\n%s\n", upgradeSummary(s))
	}
	return nil
}

// statusLoners prints what nodes say that know of no members: founders that wait for each other, a node that joins, and a
// reader of an archive.
func (sc *statusCmd) printStandaloneNodes(v clusterView) error {
	w := tabwriter.NewWriter(sc.out.stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "NODE\tROLE\tSTATE")
	for _, id := range slices.Sorted(maps.Keys(v.own)) {
		fmt.Fprintf(w, "%d\t%s\t%s\n", id, humanize.Address(v.own[id].Role), stateOf(v.own[id]))
	}
	return w.Flush()
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

// stateOf is a member's word on itself.
func stateOf(s *client.Status) string {
	state := s.Status
	if s.Detail != "" {
		state += ": " + s.Detail
	}
	if state == "" {
		return "-"
	}
	return humanize.Key(state)
}

// statusJSON prints the leader's answer, or the first, with what each member said of itself.
func (sc *statusCmd) printJSON(v clusterView) error {
	type member struct {
		client.Member
		Answered bool   `json:"answered"`
		Status   string `json:"status,omitempty"`
		Detail   string `json:"detail,omitempty"`
		Applied  uint64 `json:"applied_index"`
	}
	members := make([]member, 0, len(v.leader.Members))
	for _, m := range v.leader.Members {
		out := member{Member: m}
		if own := v.own[m.NodeID]; own != nil {
			out.Answered, out.Status, out.Detail, out.Applied = true, own.Status, own.Detail, own.AppliedIndex
		}
		members = append(members, out)
	}
	return json.NewEncoder(sc.out.stdout).Encode(struct {
		*client.Status
		Root    string   `json:"root"`
		Members []member `json:"members"`
	}{v.leader, v.leader.Root.String(), members})
}
