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
	"github.com/scribe-ledger/scribe/internal/admin/doctor"
	"github.com/scribe-ledger/scribe/internal/base/dial"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

// memberTimeout limits the wait for one member's status.
const memberTimeout = 2 * time.Second

// quickOptions returns client options for requests that any node serves from memory. A node that
// does not respond promptly is skipped.
func quickOptions() client.Options { return client.Options{Rounds: 2, AttemptTimeout: memberTimeout} }

// statusCmd implements scribe status.
type statusCmd struct {
	conn *connector
	out  *printer
}

func newStatusCommand(run *runner, conn *connector, out *printer) *cobra.Command {
	sc := &statusCmd{conn: conn, out: out}
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the status of the cluster and its members",
		Long: `Status gets the member list from one node, and then queries every member, using
the other endpoints and the HTTP addresses that the cluster has on record.

HEALTHY, MATCH and LAG are reported by the leader; MATCH and LAG are in log
entries. STATE and APPLIED are reported by each member.

The access key is sent only to the endpoints and to members whose certificate
--ca-file verifies. The other members are queried through one of those.`,
		Example: `  scribe status
  scribe status --endpoint http://10.0.0.2:8001 --json`,
		Args: cobra.NoArgs,
	}
	return run.withClientOptions(cmd, quickOptions(), sc.run)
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

// queryCluster gets the member list from one node and then queries each member.
func (cn *connector) queryCluster(ctx context.Context, c *client.Client) (clusterView, error) {
	first, err := c.Status(ctx)
	if err != nil {
		return clusterView{}, err
	}
	r, err := cn.resolveTarget()
	if err != nil {
		return clusterView{}, err
	}
	o, err := r.clientOptions(client.Options{Rounds: 1})
	if err != nil {
		return clusterView{}, err
	}
	view := r.queryMembers(ctx, first, o)
	if view.first.ClusterID != first.ClusterID { // the first node is not in a cluster yet, but another one is
		view = r.queryMembers(ctx, view.first, o)
	}
	return view, nil
}

// memberURLs returns the URLs at which members may be reachable: the endpoints, and the cluster's
// recorded addresses with the endpoints' scheme.
func (r *target) memberURLs(s *client.Status) []string {
	urls, scheme := slices.Clone(r.namedURLs()), "http"
	if strings.HasPrefix(strings.TrimSpace(urls[0]), "https://") {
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

// clusterView is the state of a cluster as reported by its members.
type clusterView struct {
	first    *client.Status            // the first response
	leader   *client.Status            // the leader's response, or the first if the leader did not respond
	byNode   map[uint64]*client.Status // by node ID; absent for members that did not respond
	public   map[uint64]*client.Health // by node ID: members that gave only their public health
	failures map[string]string         // by address: why a reachable node gave no status
}

// queryOne makes one call to one node, and waits for at most memberTimeout.
func queryOne[T any](ctx context.Context, url string, o client.Options,
	call func(*client.Client, context.Context) (*T, error)) (*T, error) {
	ctx, cancel := dial.WithTimeout(ctx, memberTimeout)
	defer cancel()
	c, err := client.New([]string{url}, o)
	if err != nil {
		return nil, err
	}
	defer c.CloseIdleConnections()
	return call(c, ctx)
}

// queryMembers queries all members concurrently. An address that must not get the access key is
// asked only for its public health. If it responds, its status is fetched through another member.
func (r *target) queryMembers(ctx context.Context, first *client.Status, o client.Options) clusterView {
	urls, keyless := r.memberURLs(first), o
	keyless.Key = ""
	responses, errs := make([]*client.Status, len(urls)), make([]error, len(urls))
	healths := make([]*client.Health, len(urls))
	var wg sync.WaitGroup
	for i, place := range urls {
		wg.Go(func() {
			if o.Key == "" || r.canSendKey(place, r.namedURLs()...) {
				responses[i], errs[i] = queryOne(ctx, place, o, (*client.Client).Status)
			} else {
				healths[i], errs[i] = queryOne(ctx, place, keyless, (*client.Client).Health)
			}
		})
	}
	wg.Wait()
	for _, s := range responses {
		if s != nil && first.ClusterID == "" {
			first = s
		}
	}
	view := clusterView{first: first, leader: first, byNode: map[uint64]*client.Status{first.NodeID: first},
		public: map[uint64]*client.Health{}, failures: map[string]string{}}
	for i, err := range errs {
		_, at, _ := strings.Cut(urls[i], "://")
		var response *client.Error
		switch h := healths[i]; {
		case h != nil:
			if slices.ContainsFunc(first.Members, func(m client.Member) bool { return m.NodeID == h.NodeID && m.HTTPAddr == at }) {
				view.public[h.NodeID] = h
			}
		case errors.Is(err, client.ErrKeyInClear):
			view.failures[at] = "not asked: the key would cross the network without TLS"
		case errors.As(err, &response):
			view.failures[at] = "no answer: " + cmp.Or(string(response.Code), http.StatusText(response.Status))
		}
	}
	via := ""
	for i, s := range responses {
		if s != nil && s.ClusterID == first.ClusterID && (via == "" || s.Leader == s.NodeID) {
			via = normalizeURL(urls[i])
		}
		// The node may belong to another cluster. A node that is not in any cluster yet is kept,
		// because its status explains why.
		if s != nil && (s.ClusterID == first.ClusterID || (s.ClusterID == "" && view.byNode[s.NodeID] == nil)) {
			view.byNode[s.NodeID] = s
		}
	}
	view.relayPublic(ctx, via, o)
	for _, s := range view.byNode {
		if s.Leader == s.NodeID && s.Term >= view.leader.Term {
			view.leader = s
		}
	}
	return view
}

// relayPublic replaces the members' public health with their status, as far as the node at via can
// fetch it. via may be empty.
func (v clusterView) relayPublic(ctx context.Context, via string, o client.Options) {
	ids := slices.Collect(maps.Keys(v.public))
	responses := make([]*client.Status, len(ids))
	var wg sync.WaitGroup
	for i, id := range ids {
		if via != "" && v.byNode[id] == nil {
			// On failure, the member stays in v.public, which the output reports.
			wg.Go(func() { responses[i], _ = queryOne(ctx, doctor.RelayURL(via, id), o, (*client.Client).Status) })
		}
	}
	wg.Wait()
	for i, id := range ids {
		if s := responses[i]; s != nil && s.NodeID == id && s.ClusterID == v.first.ClusterID {
			v.byNode[id] = s
		}
		if v.byNode[id] != nil {
			delete(v.public, id)
		}
	}
}

// printWithheldNote names the members that gave only their public health, if there are any.
func (p *printer) printWithheldNote(v clusterView) {
	if len(v.public) > 0 {
		fmt.Fprintf(p.stdout, "\nOnly the public health of %s is known: the access key is sent only to addresses that --endpoint "+
			"names or --ca-file verifies, and no such member relayed the request.\n", humanize.Nodes(slices.Sorted(maps.Keys(v.public))))
	}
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
		applied, state := "-", humanize.Key(cmp.Or(v.failures[m.HTTPAddr], "no answer"))
		if own := v.byNode[m.NodeID]; own != nil {
			applied, state = fmt.Sprint(own.AppliedIndex), formatState(own)
		} else if h := v.public[m.NodeID]; h != nil {
			state = formatState(&client.Status{Status: h.Status})
		}
		healthy, match, lag := "-", "-", "-"
		if l.Leader == l.NodeID || m.NodeID == l.NodeID { // otherwise these values are unknown
			healthy, match, lag = yesNo(m.Healthy), fmt.Sprint(m.MatchIndex), fmt.Sprint(m.Lag)
		}
		fmt.Fprintf(w, "%d\t%s%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n", m.NodeID, regionCell(l.Members, m.Region),
			humanize.Key(m.Role), healthy, match, lag, applied, humanize.Address(m.HTTPAddr), humanize.Address(m.RaftAddr), state)
	}
	if err := w.Flush(); err != nil {
		return err
	}
	if v.public[l.Leader] != nil {
		fmt.Fprintf(sc.out.stdout, "\nThe leader gave no details: this is what node %d knows.\n", l.NodeID)
	} else if _, known := v.byNode[l.Leader]; !known && l.Leader != 0 {
		fmt.Fprintf(sc.out.stdout, "\nThe leader did not answer: this is what node %d knows.\n", l.NodeID)
	}
	sc.out.printWithheldNote(v)
	s := v.leader
	sc.out.printMemberNotes(s.Members)
	sc.out.printRegionNotes(s.Regions)
	if s.Upgrade != nil && s.Upgrade.State != "done" {
		fmt.Fprintf(sc.out.stdout, "\n%s\n", upgradeSummary(s))
	}
	return nil
}

// printStandaloneNodes prints the status of nodes that know of no members: initial members that are
// waiting for each other, a joining node, or an archive reader.
func (sc *statusCmd) printStandaloneNodes(v clusterView) error {
	w := tabwriter.NewWriter(sc.out.stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "NODE\tROLE\tSTATE")
	for _, id := range slices.Sorted(maps.Keys(v.byNode)) {
		fmt.Fprintf(w, "%d\t%s\t%s\n", id, humanize.Address(v.byNode[id].Role), formatState(v.byNode[id]))
	}
	return w.Flush()
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

// formatState returns a member's own status and detail.
func formatState(s *client.Status) string {
	state := s.Status
	if s.Detail != "" {
		state += ": " + s.Detail
	}
	if state == "" {
		return "-"
	}
	return humanize.Key(state)
}

// printJSON prints the leader's response together with each member's own status. If the leader did
// not respond, it uses the first response.
func (sc *statusCmd) printJSON(v clusterView) error {
	type member struct {
		client.Member
		Answered bool   `json:"answered"`
		Status   string `json:"status,omitempty"`
		Detail   string `json:"detail,omitempty"`
		Applied  uint64 `json:"applied_index"`
		// Only Status is the member's own report.
		PublicOnly bool `json:"public_only,omitempty"`
	}
	members := make([]member, 0, len(v.leader.Members))
	for _, m := range v.leader.Members {
		out := member{Member: m}
		if own := v.byNode[m.NodeID]; own != nil {
			out.Answered, out.Status, out.Detail, out.Applied = true, own.Status, own.Detail, own.AppliedIndex
		} else if h := v.public[m.NodeID]; h != nil {
			out.Answered, out.Status, out.PublicOnly = true, h.Status, true
		}
		members = append(members, out)
	}
	return json.NewEncoder(sc.out.stdout).Encode(struct {
		*client.Status
		Root    string   `json:"root"`
		Members []member `json:"members"`
	}{v.leader, v.leader.Root.String(), members})
}
