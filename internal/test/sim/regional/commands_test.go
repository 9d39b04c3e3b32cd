package regional

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/failback"
	"github.com/scribe-ledger/scribe/internal/admin/reconcile"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
	"github.com/scribe-ledger/scribe/raft"
)

// recoverLostRegions reconciles and fails back, in either order. One lost member may come
// back at a new address.
func (o *operator) recoverLostRegions() {
	p := pick(o.rand, o.running(func(p *process) bool { return o.isAncestor(p.ClusterID()) }))
	// --at identifies a member by its id alone, so it cannot tell two users of one id apart.
	if p != nil && o.rand.IntN(3) == 0 && p.servesCommands() && len(o.running(func(q *process) bool { return q.id == p.id })) == 1 {
		if p = o.move(p); len(o.failovers) > 1 { // the command would skip it until it has announced its address
			o.located = []string{p.httpAddr}
		}
	}
	o.runAtMost(10*time.Second, func() bool {
		return len(o.running(func(p *process) bool { return !p.isCopy && p.ClusterID() != o.cluster && p.Status().Fenced == nil })) == 0
	})
	commands := []func(){o.reconcile}
	if o.isAncestor(o.failovers[0].Cluster) {
		commands = append(commands, o.failBack)
	}
	if o.failovers[len(o.failovers)-1].NewCluster != o.cluster {
		o.watcher.restart() // a client never returns from a void failover's higher generation
	}
	o.rand.Shuffle(len(commands), func(i, j int) { commands[i], commands[j] = commands[j], commands[i] })
	for _, run := range commands {
		run()
	}
	o.located = nil
}

// runCommand runs a command of scribe against the leader. Like an operator, it repeats a command
// that fails.
func (o *operator) runCommand(name string, command func(context.Context, *failback.Survey) error) {
	o.t.Helper()
	var err error
	for attempt := range 4 {
		addr, done := o.awaitLeader().httpAddr, make(chan struct{})
		o.clients.Go(func() {
			defer close(done)
			ctx, cancel := context.WithTimeout(o.ctx, 30*time.Second)
			defer cancel()
			var c *client.Client
			var survey *failback.Survey
			if c, err = o.dial(addr, false); err == nil {
				survey, err = failback.Inspect(ctx, c, o.dial)
			}
			for _, moved := range o.located {
				if err == nil {
					err = survey.Locate(ctx, moved)
				}
			}
			if err == nil {
				err = command(ctx, survey)
			}
		})
		if attempt == 0 && o.rand.IntN(3) == 0 && !o.runAtMost(o.upTo(3*time.Second), func() bool { return isClosed(done) }) {
			o.count(interrupted)
			o.restartMember()
		}
		o.runUntil(name, func() bool { return isClosed(done) })
		if o.logf("%s: %v", name, err); err == nil {
			return
		}
		o.runFor(3 * time.Second)
		o.regainLease()
	}
	o.must(fmt.Errorf("%s: %w", name, err))
}

// regainLease applies the documented remedy for a failback that stopped after it added a member
// that is still fenced, and so cannot confirm the leader.
func (o *operator) regainLease() {
	for _, leader := range o.running(func(p *process) bool {
		return p.ClusterID() == o.cluster && p.Status().WritesFaultCode == condition.LeaseExpired
	}) {
		for _, m := range leader.Driver().Probe().Members.Members {
			if p := o.machineAt(m.RaftAddr); p.Node != nil && p.Status().Fenced != nil {
				o.forceRemove(leader, p)
				p.start()
			}
		}
	}
}

// failBack returns the lost members, each with the role that it had before the failovers.
func (o *operator) failBack() {
	var gone []uint64 // the argument of --without
	for id := uint64(1); id <= o.lastID; id++ {
		if len(o.running(func(p *process) bool { return p.id == id && p.servesCommands() })) == 0 {
			gone = append(gone, id)
		}
	}
	o.runCommand("scribe region failback", func(ctx context.Context, s *failback.Survey) error {
		plan, err := s.Plan(s.QueryLost(ctx, gone))
		if err != nil {
			return err
		}
		for _, p := range o.voters {
			if p.Node != nil && p.ClusterID() != o.cluster && !slices.Contains(plan.Return, p.id) {
				return fmt.Errorf("the operator declines the plan: %q", plan.Skipped)
			}
		}
		return s.Do(ctx, plan, func(string) {})
	})
	o.count(failedBack)
	for _, m := range o.awaitLeader().Driver().Probe().Members.Members {
		p := o.machineAt(m.RaftAddr)
		if was := slices.Contains(o.voters, p); was != (m.Role == raft.Voter) {
			o.must(fmt.Errorf("after the failback, %v has the role %v (voter before: %t)", p, m.Role, was))
		}
	}
	if i := slices.IndexFunc(o.voters, func(p *process) bool { return !o.isMember(p) }); i >= 0 {
		o.must(fmt.Errorf("%v has not returned", o.voters[i]))
	}
}

// reconcile appends the unreplicated writes of every former cluster. The members of a void failover
// are named explicitly, as with --from.
func (o *operator) reconcile() {
	choice := pick(o.rand, []reconcile.Choice{reconcile.All, reconcile.Unchanged})
	var named []string
	for _, p := range o.running(func(p *process) bool {
		return p.Status().Fenced != nil && p.servesCommands() && p.ClusterID() != o.cluster && !o.isAncestor(p.ClusterID())
	}) {
		named = append(named, p.httpAddr)
	}
	o.runCommand("scribe reconcile --append "+string(choice), func(ctx context.Context, s *failback.Survey) error {
		var tails []recovery.FoundTail
		for _, addr := range named {
			c, err := failback.QueryNode(ctx, o.dial, addr)
			if err != nil {
				return err
			}
			missed, err := c.MissedFailover(s.Ledger.ClusterID) // fails while a restarted member replays its log
			if err != nil {
				return err
			}
			tail, err := recovery.SeekTails(ctx, c.Source(missed.Former), s.Ledger, missed.Size)
			if err != nil {
				return err
			}
			tails = append(tails, tail)
		}
		s.IncludeRecoveries()
		clusters := s.FindTails(ctx)
		for _, former := range clusters {
			// The members lost in earlier incidents have been reconciled, and may be gone.
			if unread := former.Unread(); len(unread) > 0 && o.isAncestor(former.ID) {
				return fmt.Errorf("the voters %v were not read: %v", unread, former.Errors)
			}
		}
		found := failback.NewestTails(append(clusters, s.GroupTails(tails)...))
		return reconcile.ForEach(ctx, s.Client(), found, s.Reserved, func(t *reconcile.Tail) error { return o.appendTail(ctx, t, choice) })
	})
}

// servesCommands reports whether a running member has a log and knows that the ledger is open. A
// member that was cut off while it joined may not, and must be replaced instead of returned.
func (p *process) servesCommands() bool {
	_, err := p.Access()
	return err == nil && p.Driver().Probe().Last > 0
}

// isAncestor reports whether the surviving cluster descends from another by this incident's failovers or
// recovery.
func (o *operator) isAncestor(former string) bool {
	if former == o.recoveredFrom {
		return true
	}
	cluster := o.cluster
	for _, f := range slices.Backward(o.failovers) {
		if f.NewCluster == cluster {
			if cluster = f.Cluster; cluster == former {
				return true
			}
		}
	}
	return false
}

func (o *operator) appendTail(ctx context.Context, t *reconcile.Tail, choice reconcile.Choice) error {
	_, err := t.Append(ctx, choice, func(r *reconcile.Row) error {
		if strings.HasPrefix(r.Key(), recordsPrefix) && r.State == reconcile.Appended {
			o.count(reconciledMoney)
		}
		if !strings.HasPrefix(r.Key(), "key/") {
			return nil
		}

		switch x := o.load.writeOf(r.Value); {
		case x == nil:
		case r.State == reconcile.Appended:
			o.count(reconciled)
		case r.State == reconcile.Retried:
			o.count(retried)
		case r.State != reconcile.Reconciled:
			x.excusedAt = o.now
			o.count(reported)
		}
		return nil
	})
	return err
}

func (o *operator) dial(addr string, _ bool) (*client.Client, error) { return o.shell.newClient(addr) }
