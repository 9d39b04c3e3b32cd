package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/cluster/transport"
)

const (
	// aloneWait is how long a new directory that is to found a cluster alone waits for members that look for this node. They do
	// so twice a second.
	aloneWait = 600 * time.Millisecond
	// The waits between two questions to a founder. News of any bring the next question forward.
	askMinWait = 20 * time.Millisecond
	askMaxWait = 500 * time.Millisecond
	// askBackPart is the part of the wait that passes in any case before a founder that has asked is asked back: two that wait for
	// a third would else ask each other without a pause.
	askBackPart = 4
	// foundWait is how long founders may take before the log says for whom they wait, and foundLogs how often it says so.
	foundWait = time.Second
	foundLogs = 10 * time.Second
	// maxCallers bounds the nodes whose question waits to be answered with one.
	maxCallers = 16
)

// founder sees to it that a new directory speaks for no ledger that exists: before there is a node, it asks the others on the
// list, and whoever looks for this node, what they are.
type founder struct {
	self      bootstrap.Founder
	directory *bootstrap.Directory // nil for one that founds alone
	others    []bootstrap.Founder
	slot      *slot
	logger    *slog.Logger

	lobby   *transport.Lobby
	callers chan transport.Presence
	answers chan answered
	asking  map[uint64]prompts // by founder

	heard   map[uint64]bootstrap.Answer
	at      map[uint64]string // where they were asked
	trouble map[uint64]error  // of the last question

	began, logged time.Time
	told          string
}

// prompts bring the next question to a founder forward. Their capacity is 1.
type prompts struct {
	news   chan struct{} // something has changed: it is asked at once
	called chan struct{} // it has asked itself
}

// prompt sends one, unless it waits there already.
func prompt(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// answered is what came of a question.
type answered struct {
	by  bootstrap.Founder
	is  transport.Presence
	err error
}

// found has a new directory found its cluster, as far as that takes other nodes: it returns when its node can be opened.
func (p *process) found(opts *node.Options) error {
	had, err := identity.ClusterOf(opts.FS, opts.Dir)
	if had != "" || err != nil {
		return err
	}
	if len(opts.Initial) < 2 && strings.HasSuffix(p.config.Network.RaftAddr, ":0") {
		return nil // nobody can know the port
	}
	lock, err := lockNew(opts)
	if err != nil {
		return explain(p.config, err)
	}
	defer lock.Close()
	f := &founder{self: bootstrap.Founder{NodeID: opts.NodeID, RaftAddr: opts.RaftAddr}, slot: p.slot, logger: p.logs.Logger,
		callers: make(chan transport.Presence, maxCallers), answers: make(chan answered), asking: map[uint64]prompts{},
		heard: map[uint64]bootstrap.Answer{}, at: map[uint64]string{}, trouble: map[uint64]error{}, began: time.Now()}
	plan := opts.Plan()
	instance := rand.Uint64()
	if len(plan.Founders) > 1 {
		if f.directory, err = bootstrap.OpenDirectory(opts.FS, opts.Dir, plan, opts.NodeID, rand.Uint64); err != nil {
			return explain(p.config, err)
		}
		instance = f.directory.State().Instance
		f.others = slices.DeleteFunc(slices.Clone(plan.Founders), func(o bootstrap.Founder) bool { return o.NodeID == opts.NodeID })
	}
	f.lobby = p.openLobby(transport.LobbyOptions{ID: opts.NodeID, Instance: instance, Cluster: plan.ID(), Heard: f.called})
	err = p.during(f.run)
	return errors.Join(err, f.lobby.Close())
}

// called notes who looks for this node.
func (f *founder) called(by transport.Presence) {
	select {
	case f.callers <- by:
	default: // it calls again
	}
}

// run returns when the node can be opened, or ctx ends.
func (f *founder) run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	f.say()
	for _, o := range f.others {
		p := prompts{make(chan struct{}, 1), make(chan struct{}, 1)}
		f.asking[o.NodeID] = p
		go f.keepAsking(ctx, o, p)
	}
	go f.askBack(ctx)
	var over <-chan time.Time // for one that founds alone
	if f.directory == nil {
		over = time.After(aloneWait)
	}
	for {
		step, err := f.next()
		if step.Begin || err != nil {
			return err
		}
		if f.tell(step); step.Member != 0 {
			over = nil
		}
		select {
		case a := <-f.answers:
			f.hear(a)
		case <-over:
			return nil
		case <-time.After(foundWait):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// next says what is to be done by what was heard.
func (f *founder) next() (bootstrap.Step, error) {
	agreed := f.directory != nil && f.directory.State().Agreed != nil
	for id, a := range f.heard { // beside the founders: who looks for this node as a member of its cluster
		if _, founder := f.asking[id]; a.Member && !founder && !agreed {
			return bootstrap.Step{Member: id}, nil
		}
	}
	if f.directory == nil {
		return bootstrap.Step{}, nil
	}
	step, err := f.directory.Next(f.heard)
	if !agreed && f.directory.State().Agreed != nil {
		f.say()
		f.hurry()
	}
	return step, err
}

// say tells the others what this one has agreed to.
func (f *founder) say() {
	if f.directory != nil {
		f.lobby.Say(bootstrap.FormatAgreed(f.directory.State().Agreed))
	}
}

// hurry has every founder asked at once.
func (f *founder) hurry() {
	for _, p := range f.asking {
		prompt(p.news)
	}
}

func (f *founder) hear(a answered) {
	id := a.by.NodeID
	f.trouble[id], f.at[id] = a.err, a.by.RaftAddr
	if a.err != nil {
		return
	}
	agreed, err := bootstrap.ParseAgreed(a.is.Agreed)
	if err != nil {
		f.trouble[id] = err
		return
	}
	was, known := f.heard[id]
	is := bootstrap.Answer{Instance: a.is.Instance, Member: !a.is.Founding, Cluster: a.is.Cluster, Agreed: agreed}
	f.heard[id] = is
	if !known || was.Instance != is.Instance || was.Member != is.Member || was.Cluster != is.Cluster || len(was.Agreed) != len(agreed) {
		f.hurry()
	}
}

// keepAsking asks a founder again and again.
func (f *founder) keepAsking(ctx context.Context, who bootstrap.Founder, p prompts) {
	for wait := askMinWait; f.ask(ctx, who) && ctx.Err() == nil; wait = min(2*wait, askMaxWait) {
		if p.await(ctx, wait) {
			wait = askMinWait / 2
		}
	}
}

// await returns when the next question is due, and whether there are news.
func (p prompts) await(ctx context.Context, wait time.Duration) (news bool) {
	least, next := time.After(wait/askBackPart), time.After(wait)
	var called chan struct{} // nil until it counts
	for {
		select {
		case <-least:
			called = p.called
		case <-called:
			return false
		case <-next:
			return false
		case <-p.news:
			return true
		case <-ctx.Done():
			return false
		}
	}
}

// ask asks a node once; false: ctx has ended.
func (f *founder) ask(ctx context.Context, who bootstrap.Founder) bool {
	is, err := f.lobby.Ask(ctx, who.NodeID, who.RaftAddr)
	select {
	case f.answers <- answered{who, is, err}:
		return true
	case <-ctx.Done():
		return false
	}
}

// askBack asks those that look for this node what they are.
func (f *founder) askBack(ctx context.Context) {
	for {
		select {
		case by := <-f.callers:
			if p, founder := f.asking[by.ID]; founder {
				prompt(p.called)
			} else if by.Addr != "" && by.ID != f.self.NodeID {
				f.ask(ctx, bootstrap.Founder{NodeID: by.ID, RaftAddr: by.Addr})
			}
		case <-ctx.Done():
			return
		}
	}
}

// tell says why there is no node yet: to whoever asks this one, and in the log.
func (f *founder) tell(step bootstrap.Step) {
	why, refused := f.why(step)
	code := condition.Starting
	if step.Member != 0 {
		code = condition.Rejected
	}
	f.slot.empty(&absent{why: why, code: code, failed: refused})
	now := time.Now()
	switch {
	case refused && why != f.told:
		f.logger.Error("this node founds nothing: " + why)
	case !refused && now.Sub(f.began) >= foundWait && now.Sub(f.logged) >= foundLogs:
		f.logger.Warn("still waiting: " + why)
		f.logged = now
	}
	f.told = why
}

func (f *founder) why(step bootstrap.Step) (why string, refused bool) {
	switch {
	case step.Member != 0:
		return fmt.Sprintf("its data directory is new, and node %d at %s belongs to cluster %s already. If this node was a member "+
			"of that, have the cluster forget it (scribe leave %d), and start it with --join in place of the list of founders; for "+
			"another ledger, use other addresses. If a majority of the members has lost its data, no leader comes any more: see scribe "+
			"recover", step.Member, f.at[step.Member], f.heard[step.Member].Cluster, f.self.NodeID), true
	case len(step.Replaced) > 0:
		return fmt.Sprintf("it has agreed to found a cluster with nodes whose data directories are gone since: %s. Nothing was ever "+
			"written here: remove this data directory too, and start all founders again", nodes(step.Replaced)), true
	case f.directory == nil:
		return "this node looks whether a cluster knows it already", false
	}
	lacks := make([]string, len(step.Waits))
	for i, id := range step.Waits {
		lacks[i] = fmt.Sprintf("node %d", id)
		if err := f.trouble[id]; err != nil {
			lacks[i] += fmt.Sprintf(" (%v)", err)
		} else if a, ok := f.heard[id]; ok && !a.Member && a.Cluster != f.directory.Plan().ID() {
			lacks[i] += " (it has another list of founders, or begins with another published state)"
		}
	}
	return fmt.Sprintf("this node founds a cluster, once every founder has said that it is new; missing: %s. Who is not to be waited "+
		"for is named by --initial-absent, on each of the others", strings.Join(lacks, ", ")), false
}

func nodes(ids []uint64) string {
	text := make([]string, len(ids))
	for i, id := range ids {
		text[i] = fmt.Sprintf("node %d", id)
	}
	return strings.Join(text, ", ")
}
