package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
	"github.com/scribe-ledger/scribe/internal/cluster/discovery"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/cluster/transport"
	"github.com/scribe-ledger/scribe/raft"
)

const (
	// contactWait is how long a new directory waits, before it bootstraps, for members of an
	// existing cluster to contact it. They try at least twice a second, also after a failover.
	contactWait = 600 * time.Millisecond
	// evidencePoll is the interval at which the clock and the results of discovery are checked.
	evidencePoll = 25 * time.Millisecond
	// Backoff between probes of an initial member. Any change in a response triggers the next probe
	// early.
	probeMinWait = 20 * time.Millisecond
	probeMaxWait = 500 * time.Millisecond
	// A probe from a peer triggers a probe in return, but only after 1/probeBackDivisor of the
	// backoff. Otherwise two nodes waiting for a third would probe each other in a tight loop.
	probeBackDivisor = 4
	// bootstrapLogDelay is how long bootstrap may take before it logs the missing members.
	// bootstrapLogInterval is the time between such logs.
	bootstrapLogDelay    = time.Second
	bootstrapLogInterval = 10 * time.Second
	// maxCallers limits the nodes that have contacted this one and are queued to be probed in
	// return.
	maxCallers = 16
)

// A bootstrapper prevents a new directory from impersonating an existing ledger. Before the node is
// opened, it inspects the object store, and probes the seeds, the other initial members and every
// node that contacts this one.
type bootstrapper struct {
	self      bootstrap.InitialMember
	directory *bootstrap.Directory // nil when bootstrapping alone
	others    []bootstrap.InitialMember
	slot      *backendSlot
	logger    *slog.Logger
	store     *storeWatch
	finder    *discovery.Finder // nil without discovery
	listenFor time.Duration     // how long to wait for members to contact this node
	restored  bool              // the directory comes from scribe restore
	member    bootstrap.Member  // the first member of an existing cluster that was found

	lobby    *transport.Lobby
	callers  chan transport.Presence
	results  chan probeResult
	triggers map[uint64]probeTriggers // by node ID

	responses map[uint64]bootstrap.Response
	addrs     map[uint64]string // the address at which each node was probed
	probeErrs map[uint64]error  // the error of each node's last probe

	began, logged time.Time
	lastReason    string
}

// probeTriggers holds the channels that trigger an early probe of an initial member. Both channels
// have capacity 1.
type probeTriggers struct {
	changed chan struct{} // something changed: probe immediately
	called  chan struct{} // the member probed this node
}

// trySignal signals c unless a signal is already pending.
func trySignal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// probeResult is the outcome of a probe.
type probeResult struct {
	peer     bootstrap.InitialMember
	presence transport.Presence
	err      error
}

// bootstrapCluster runs the bootstrap handshake for a new directory. It returns when the node can
// be opened.
func (p *process) bootstrapCluster(opts *node.Options) error {
	had, err := identity.ClusterOf(opts.FS, opts.Dir)
	if had != "" || err != nil {
		return err
	}
	return p.runBootstrapper(opts, false)
}

// clearRestored waits until a directory from scribe restore can be opened for the first time. That
// start creates a cluster, so it may proceed only if no member of another cluster is found. The
// store is not inspected: it is expected to hold this ledger, and archive ownership protects it.
func (p *process) clearRestored(opts node.Options) error {
	if err := p.startFinder(discovery.State{Instance: randomInstance()}, "", true); err != nil {
		return err
	}
	opts.Tier, opts.Restore, opts.Initial = nil, nil, nil
	return p.runBootstrapper(&opts, true)
}

func (p *process) runBootstrapper(opts *node.Options, restored bool) error {
	lock, err := lockNewDir(opts)
	if err != nil {
		return explainOpenError(p.config, err)
	}
	defer lock.Close()
	f := &bootstrapper{self: bootstrap.InitialMember{NodeID: opts.NodeID, RaftAddr: opts.RaftAddr}, slot: p.slot, logger: p.logs.Logger,
		callers: make(chan transport.Presence, maxCallers), results: make(chan probeResult), triggers: map[uint64]probeTriggers{},
		responses: map[uint64]bootstrap.Response{}, addrs: map[uint64]string{}, probeErrs: map[uint64]error{}, began: time.Now(), restored: restored}
	f.finder = p.finder
	if !strings.HasSuffix(p.config.Network.RaftAddr, ":0") {
		f.listenFor = contactWait // no peer can know an ephemeral port
	}
	f.store = watchStore(*opts, opts.Restore != nil)
	defer f.store.stop()
	plan := opts.DataDir().Plan()
	instance := rand.Uint64()
	if len(plan.Members) > 1 {
		if f.directory, err = bootstrap.OpenDirectory(opts.FS, opts.Dir, plan, opts.NodeID, rand.Uint64); err != nil {
			return explainOpenError(p.config, err)
		}
		instance = f.directory.State().Instance
		if f.directory.State().Agreed == nil { // discovery has already agreed, and chosen its eager member
			opts.Eager = plan.Members[0].NodeID == opts.NodeID // skips an election timeout, to offset contactWait
		}
		f.others = slices.DeleteFunc(slices.Clone(plan.Members), func(o bootstrap.InitialMember) bool { return o.NodeID == opts.NodeID })
	}
	f.lobby = p.openLobby(transport.LobbyOptions{ID: opts.NodeID, Instance: instance, Cluster: plan.ID(), OnContact: f.noteCaller})
	err = p.runInterruptible(f.run)
	return errors.Join(err, f.lobby.Close())
}

// noteCaller queues a node that contacted this one.
func (f *bootstrapper) noteCaller(by transport.Presence) {
	select {
	case f.callers <- by:
	default: // the caller will retry
	}
}

// run returns when the node can be opened or ctx is done.
func (f *bootstrapper) run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	f.publishAgreement()
	for _, o := range f.others {
		p := probeTriggers{make(chan struct{}, 1), make(chan struct{}, 1)}
		f.triggers[o.NodeID] = p
		go f.probeLoop(ctx, o, p)
	}
	go f.probeCallers(ctx)
	for {
		step, verdict, err := f.nextStep()
		if step.Begin || err != nil {
			return err
		}
		f.reportStep(step, verdict)
		select {
		case a := <-f.results:
			f.handleProbeResult(a)
		case <-f.store.changed:
		case <-time.After(evidencePoll):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// nextStep decides the next step from the evidence so far. The step is empty unless the verdict is
// to proceed. Once an agreement is recorded, the evidence is not evaluated again. It was checked
// before the agreement was recorded, and the agreed cluster may since have started and claimed the
// store.
func (f *bootstrapper) nextStep() (step bootstrap.Step, verdict bootstrap.Verdict, err error) {
	verdict.Action = bootstrap.Proceed
	agreed := f.directory != nil && f.directory.State().Agreed != nil
	if !agreed {
		survey := f.finder.Survey()
		f.member = cmp.Or(f.member, f.respondingMember(), survey.Member)
		verdict, _ = f.store.evaluate(f.member)
		if verdict.Action != bootstrap.Join && (!survey.Complete || time.Since(f.began) < f.listenFor) {
			return step, bootstrap.Verdict{Action: bootstrap.Proceed}, nil
		}
		if verdict.Action != bootstrap.Proceed {
			return step, verdict, nil
		}
	}
	if f.directory == nil {
		return bootstrap.Step{Begin: true}, verdict, nil
	}
	step, err = f.directory.Next(f.responses)
	if !agreed && f.directory.State().Agreed != nil {
		f.publishAgreement()
		f.probeAllNow()
	}
	return step, verdict, err
}

// respondingMember returns a probed node that belongs to a cluster, or the zero value.
func (f *bootstrapper) respondingMember() bootstrap.Member {
	for _, id := range slices.Sorted(maps.Keys(f.responses)) {
		if a := f.responses[id]; a.Member {
			return bootstrap.Member{NodeID: id, RaftAddr: f.addrs[id], Cluster: a.Cluster.String()}
		}
	}
	return bootstrap.Member{}
}

// publishAgreement includes this node's agreement in its responses to probes.
func (f *bootstrapper) publishAgreement() {
	if f.directory != nil {
		f.lobby.SetAgreed(bootstrap.FormatAgreed(f.directory.State().Agreed))
	}
}

// probeAllNow triggers an immediate probe of every initial member.
func (f *bootstrapper) probeAllNow() {
	for _, p := range f.triggers {
		trySignal(p.changed)
	}
}

func (f *bootstrapper) handleProbeResult(a probeResult) {
	id := a.peer.NodeID
	f.probeErrs[id], f.addrs[id] = a.err, a.peer.RaftAddr
	if a.err != nil {
		return
	}
	agreed, err := bootstrap.ParseAgreed(a.presence.Agreed)
	if err != nil {
		f.probeErrs[id] = err
		return
	}
	was, known := f.responses[id]
	is := bootstrap.Response{Instance: a.presence.Instance, Member: !a.presence.Bootstrapping, Cluster: a.presence.Cluster, Agreed: agreed}
	f.responses[id] = is
	if !known || was.Instance != is.Instance || was.Member != is.Member || was.Cluster != is.Cluster || len(was.Agreed) != len(agreed) {
		f.probeAllNow()
	}
}

// probeLoop probes an initial member until ctx is done.
func (f *bootstrapper) probeLoop(ctx context.Context, who bootstrap.InitialMember, p probeTriggers) {
	for wait := probeMinWait; f.probeNode(ctx, who) && ctx.Err() == nil; wait = min(2*wait, probeMaxWait) {
		if p.waitForProbe(ctx, wait) {
			wait = probeMinWait / 2
		}
	}
}

// waitForProbe blocks until the next probe should be sent, and reports whether a change triggered
// it.
func (p probeTriggers) waitForProbe(ctx context.Context, wait time.Duration) (news bool) {
	least, next := time.After(wait/probeBackDivisor), time.After(wait)
	var called chan struct{} // nil until the minimum wait has passed
	for {
		select {
		case <-least:
			called = p.called
		case <-called:
			return false
		case <-next:
			return false
		case <-p.changed:
			return true
		case <-ctx.Done():
			return false
		}
	}
}

// probeNode probes a node once. It returns false if ctx is done.
func (f *bootstrapper) probeNode(ctx context.Context, who bootstrap.InitialMember) bool {
	is, err := f.lobby.Query(ctx, who.NodeID, who.RaftAddr)
	return f.sendResult(ctx, probeResult{who, is, err})
}

// sendResult passes r to run. It returns false if ctx is done.
func (f *bootstrapper) sendResult(ctx context.Context, r probeResult) bool {
	select {
	case f.results <- r:
		return true
	case <-ctx.Done():
		return false
	}
}

// probeCallers identifies the nodes that contact this one. A caller that names its cluster is not
// probed, because a probe across regions could take too long.
func (f *bootstrapper) probeCallers(ctx context.Context) {
	for {
		select {
		case by := <-f.callers:
			caller := bootstrap.InitialMember{NodeID: by.ID, RaftAddr: by.Addr}
			switch p, isInitial := f.triggers[by.ID]; {
			case isInitial:
				trySignal(p.called)
			case by.ID == f.self.NodeID:
			case by.Cluster != raft.ClusterID{}:
				f.sendResult(ctx, probeResult{peer: caller, presence: by})
			case by.Addr != "":
				f.probeNode(ctx, caller)
			}
		case <-ctx.Done():
			return
		}
	}
}

// reportStep reports why the node is not open yet, in its status and in the log.
func (f *bootstrapper) reportStep(step bootstrap.Step, verdict bootstrap.Verdict) {
	why, refused := f.describeStep(step, verdict)
	code := f.store.conditionOf(verdict)
	f.slot.setPlaceholder(&placeholder{reason: why, code: code, failed: refused})
	now := time.Now()
	switch {
	case refused && why != f.lastReason:
		f.logger.Error("cannot bootstrap cluster: " + why)
	case !refused && now.Sub(f.began) >= bootstrapLogDelay && now.Sub(f.logged) >= bootstrapLogInterval:
		f.logger.Warn("still waiting: " + why)
		f.logged = now
	}
	f.lastReason = why
}

func (f *bootstrapper) describeStep(step bootstrap.Step, verdict bootstrap.Verdict) (why string, refused bool) {
	switch {
	case verdict.Action == bootstrap.Join && f.restored:
		return verdict.Reason + ". Starting the restored directory would create a second ledger. To become a member of that " +
			"cluster, join it with an empty directory. To replace that cluster, stop all of its members and restart this node. " +
			"For a separate ledger, use another cluster.name and other addresses", true
	case verdict.Action == bootstrap.Join:
		return fmt.Sprintf("%s. If this node was a member of that cluster, remove it (scribe leave %d) and start it with --join "+
			"instead of the list of initial members, --bootstrap or --restore-from. If the ledger has failed over without this "+
			"node, only --join is needed. For a separate ledger, use other addresses. If a majority of the members have lost "+
			"their data, no leader can be elected: fail over if another region has replicas (scribe region failover), and "+
			"otherwise see scribe recover", verdict.Reason, f.self.NodeID), true
	case verdict.Action != bootstrap.Proceed:
		return verdict.Reason, false
	case len(step.Replaced) > 0:
		return fmt.Sprintf("it has agreed to found a cluster with nodes whose data directories have since been "+
			"lost: %s. Nothing was written here: remove this data directory too, and restart all "+
			"initial members", humanize.Nodes(step.Replaced)), true
	case len(step.Waits) == 0:
		return "this node is starting: checking whether it belongs to an existing cluster", false
	}
	lacks := make([]string, len(step.Waits))
	for i, id := range step.Waits {
		lacks[i] = fmt.Sprintf("node %d", id)
		if err := f.probeErrs[id]; err != nil {
			lacks[i] += fmt.Sprintf(" (%v)", err)
		} else if a, ok := f.responses[id]; ok && !a.Member && a.Cluster != f.directory.Plan().ID() {
			lacks[i] += " (it has a different list of initial members, or restores a different archive publication)"
		}
	}
	return fmt.Sprintf("this node is starting: it bootstraps the cluster once every initial member confirms "+
		"that it is new; missing: %s. To skip a member, name it with --initial-absent on each of "+
		"the others", strings.Join(lacks, ", ")), false
}
