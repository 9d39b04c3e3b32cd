package sim

import (
	"errors"
	"fmt"
	"log/slog"
	"math"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/datadir"
	"github.com/scribe-ledger/scribe/internal/cluster/lifecycle"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/vfs"
)

// A replica is a machine: a disk, a clock and, while it runs, a node. It calls the node's step
// functions in place of the goroutines of a real process, after random delays set by the plan.
type replica struct {
	w             *World
	index         int    // in World.nodes
	id            uint64 // node ID
	disk          disk
	port          port
	node          *node.Node         // nil while it is down
	life          *lifecycle.Process // set while its node runs or is about to be reopened
	lifeDisk      *vfs.Mem           // the process ends if a power cut or the operator replaces this disk
	bootstrapping *bootstrapState    // set for an initial member until the cluster starts
	incarnation   uint32             // incremented at each process exit
	endedAt       time.Duration      // time of the last exit

	wiped        bool              // its disk was replaced, so the cluster rejects it
	old          bool              // its ID was reassigned while it still runs
	rolledBack   bool              // its disk was rolled back and it has not rejoined yet
	isInitial    bool              // starts with the list of initial members
	join         *datadir.JoinInfo // set for a joining node
	mayFailUntil time.Duration     // it may fail until then, because a disk call failed
	hasBitRot    bool              // it has a flipped bit and has not been rebuilt since

	isInCore      bool         // it must serve in the liveness phase
	lasting       lastingFault // its fault in that phase
	hasMetFault   bool         // cannotApply or cannotFlush has held up some work
	lastRejection error        // of a request in that phase

	scheduled             [lastEvent + 1]bool // step events already queued
	pausedUntil           time.Duration
	logBlocked            bool          // its log writer is blocked until a power cut
	storeUnreachableUntil time.Duration // it cannot reach the object store until then
	rate                  float64       // clock rate
	offset                time.Duration // clock offset
	wall                  wallClock
	bulk                  int        // outgoing bulk frames in flight
	pending               []*attempt // client requests in flight
	observed              observed   // checker state for this incarnation
}

// addReplica returns a machine with an empty disk for the given node ID. It reuses a decommissioned
// machine if there is one.
func (w *World) addReplica(id uint64) *replica {
	var r *replica
	for _, x := range w.nodes {
		x.old = x.old || x.id == id
		if x.id == 0 {
			r = x
		}
	}
	if r == nil {
		r = &replica{w: w, index: len(w.nodes)}
		w.nodes = append(w.nodes, r)
	}
	life := r.incarnation + 1
	rate := 1 + w.plan.Skew*(2*w.rand.Float64()-1)
	*r = replica{w: w, index: r.index, id: id, incarnation: life, rate: rate, offset: w.upTo(time.Second)}
	r.port.r = r
	r.disk = newDisk(w, r)
	return r
}

// replica returns the newest machine with the given node ID, or nil.
func (w *World) replica(id uint64) *replica {
	for _, r := range w.nodes {
		if r.id == id && !r.old {
			return r
		}
	}
	return nil
}

// clock reads the machine's monotonic clock.
func (r *replica) clock() time.Time {
	return time.Unix(0, int64(epoch+r.offset+time.Duration(float64(r.w.now)*r.rate)))
}

// logger returns a logger that counts mechanisms, and writes to the trace if there is one.
func (r *replica) logger() *slog.Logger {
	if !r.w.isTracing() {
		return slog.New(countingHandler{slog.DiscardHandler, r.w})
	}
	drop := func(groups []string, a slog.Attr) slog.Attr {
		if len(groups) == 0 && a.Key == slog.TimeKey {
			return slog.Attr{}
		}
		return a
	}
	return slog.New(countingHandler{slog.NewTextHandler(logLines{r}, &slog.HandlerOptions{ReplaceAttr: drop}), r.w})
}

type logLines struct{ r *replica }

func (l logLines) Write(b []byte) (int, error) {
	l.r.w.trace("node %d: %s", l.r.id, strings.TrimSuffix(string(b), "\n"))
	return len(b), nil
}

func address(id uint64, kind string) string { return fmt.Sprintf("%s-%d:1", kind, id) }

// start starts the process.
func (r *replica) start() {
	if r.node != nil || r.id == 0 || r.lasting == staysDown {
		return
	}
	w := r.w
	err := r.openNode()
	if r.handlePowerCut() {
		return
	}
	if errors.Is(err, errBootstrapping) {
		return
	}
	if err != nil {
		r.handleStartError(err)
		return
	}
	r.observed = observed{}
	w.checkSingleCluster(r)
	w.stats.Starts++
	if w.isTracing() {
		w.trace("node %d starts", r.id)
	}
	w.schedule(w.upTo(100*time.Millisecond), evTick, r, 0)
	r.scheduleStep(evTurn)
	r.scheduleStep(evMaintain)
	r.scheduleStep(evFetch)
	for i := range backgroundSteps {
		w.schedule(w.upTo(taskPause), evTask, r, int32(i))
	}
	r.afterStep()
}

// handleStartError retries a failed start if the cause is transient. Any other failure is a
// violation.
func (r *replica) handleStartError(err error) {
	w := r.w
	if w.isTracing() {
		w.trace("node %d cannot start: %v", r.id, err)
	}
	if vfs.IsShortage(err) || errors.Is(err, vfs.ErrInjected) || w.bucket.explainsError(err) || r.disk.bad.explainsError(err) {
		w.schedule(time.Second+w.upTo(time.Second), evStart, r, 0)
		return
	}
	w.failf("node %d cannot start: %w", r.id, err)
}

// scheduleStep schedules a step of the node, unless one of that kind is already queued.
func (r *replica) scheduleStep(kind eventKind) {
	if r.scheduled[kind] || r.node == nil {
		return
	}
	r.scheduled[kind] = true
	w, p := r.w, &r.w.plan
	var after time.Duration
	switch kind {
	case evTurn, evServe, evFetch, evSign:
		after = w.upTo(100 * time.Microsecond)
	case evPersist:
		after = p.SyncTime/2 + w.upTo(p.SyncTime)
		if w.faults && w.chance(p.Rate[SlowSync]) {
			w.countFault(SlowSync)
			after += w.drawExp(pickMillis(w.rand, 20, 100, 500))
		}
	case evApply:
		after = w.upTo(p.ApplyTime) + w.bucket.takeLatency()
		if w.faults && w.chance(p.Rate[LateApply]) {
			w.countFault(LateApply)
			after += w.drawExp(pickMillis(w.rand, 10, 100, 500))
		}
	case evMaintain:
		after = w.upTo(200 * time.Millisecond)
	}
	w.schedule(after, kind, r, 0)
}

// maintenanceSteps run at evMaintain. Each of backgroundSteps runs on its own, as it does on a goroutine
// in production. The remaining steps have their own kinds of event.
var maintenanceSteps, backgroundSteps = node.AllSteps().Without("turn", "persist", "apply", "fetch", "serve", "sign").
	Split("clean", "flush", "compact")

// stepTask runs one of backgroundSteps, and schedules its next run.
func (r *replica) stepTask(i int32) {
	w, task := r.w, backgroundSteps[i]
	w.bucket.takeLatency()
	worked, err := task.Run(r.node.Driver())
	if !r.survivesStep(err) {
		return
	}
	pause := taskPoll/2 + w.upTo(taskPoll)
	if worked {
		pause = w.upTo(taskPause) + w.bucket.takeLatency()
		r.scheduleStep(evTurn)
	}
	if worked && task.Name == "filters" {
		r.maybeMisplaceFilterPage()
	}
	w.schedule(pause, evTask, r, i)
}

// survivesStep handles a power cut during a step, or the step's error. It reports whether there was neither.
func (r *replica) survivesStep(err error) bool {
	if r.handlePowerCut() {
		return false
	}
	if err != nil {
		r.handleFatalError(err)
	}
	return err == nil
}

// step runs one step of the node.
func (r *replica) step(kind eventKind) {
	r.scheduled[kind] = false
	if r.node == nil {
		return
	}
	r.w.bucket.takeLatency()
	var worked bool
	var err error
	switch kind {
	case evTick:
		r.scheduled[evTick] = true
		r.w.schedule(time.Duration(float64(heartbeat)/r.rate), evTick, r, 0)
		err = r.node.Driver().Tick()
		r.scheduleStep(evTurn)
		r.scheduleStep(evPersist)
		r.scheduleStep(evFetch)
		r.scheduleStep(evServe)
		r.scheduleStep(evMaintain)
	case evTurn:
		worked, err = r.node.Driver().Turn()
		if worked {
			r.scheduleStep(evPersist)
			r.scheduleStep(evApply)
		}
		r.excuseClock()
	case evPersist:
		if r.logBlocked || r.awaitsSync() {
			return
		}
		if worked, err = r.node.Driver().PersistStep(); errors.Is(err, node.ErrBlocked) {
			err = nil
			r.w.stats.Waits++
			r.w.schedule(blockedRetry, evPersist, r, 0)
			r.scheduled[evPersist] = true
		}
	case evApply:
		if r.lasting == cannotApply {
			r.hasMetFault = r.hasMetFault || len(r.node.Driver().QueuedEntries()) > 0
			r.w.schedule(blockedRetry, evApply, r, 0)
			r.scheduled[evApply] = true
			return
		}
		if worked, err = r.node.Driver().ApplyStep(); errors.Is(err, node.ErrBlocked) {
			err = nil
			r.w.stats.Waits++
			r.w.schedule(blockedRetry, evApply, r, 0)
			r.scheduled[evApply] = true
		}
	case evMaintain:
		worked, err = maintenanceSteps.Run(r.node)
		if r.lasting == cannotFlush && r.node.Ledger() != nil {
			_, flushErr := r.node.Ledger().Installed()
			r.hasMetFault = flushErr != nil
		}
	case evFetch:
		worked, err = r.node.Driver().FetchStep()
	case evServe:
		worked, err = r.node.Driver().ServeStep()
	case evSign:
		worked, err = r.node.Driver().SignStep()
	}
	if !r.survivesStep(err) {
		return
	}
	if kind == evTick {
		r.checkClocks()
	}
	if r.disk.installs && kind == evApply {
		r.disk.installs = false
		r.crashBeforeLogReset()
	}
	if kind == evTick || (worked && (kind == evTurn || kind == evApply)) {
		r.scheduleStep(evSign)
	}
	if worked && kind != evTurn {
		r.scheduleStep(kind)
		r.scheduleStep(evTurn)
	}
	if kind == evTurn || kind == evApply || kind == evFetch { // other steps change no checked state
		r.afterStep()
	}
}

const (
	heartbeat    = 100 * time.Millisecond
	failureGrace = 5 * time.Second // a failure may surface with a delay
	blockedRetry = 250 * time.Millisecond
	taskPoll     = 500 * time.Millisecond // the mean pause of a background task that has no work
	taskPause    = 50 * time.Millisecond  // the longest pause between two steps of one that has
)

// afterStep runs the checks and delivers responses to waiting clients.
func (r *replica) afterStep() {
	r.w.raft.observe(r.w, r)
	r.w.signatures.observe(r)
	r.deliverResponses()
}

// handleFatalError checks that an injected fault explains the error that has stopped the node.
func (r *replica) handleFatalError(err error) {
	w := r.w
	if w.isTracing() {
		w.trace("node %d has failed: %v", r.id, err)
	}
	if errors.Is(err, node.ErrRolledBack) && r.rolledBack {
		r.rolledBack = false
		r.reopenOrExit(err)
		return
	}
	if vfs.IsNoDescriptor(err) {
		w.failf("node %d failed for lack of a file descriptor: %w", r.id, err)
		return
	}
	full := r.observed.rebuilding && vfs.IsNoSpace(err) // a rebuild cannot continue without space
	if !r.hasBitRot && r.mayFailUntil < w.now && !errors.Is(err, vfs.ErrInjected) && !w.bucket.isUnrecoverable(r, err) && !full &&
		!r.disk.bad.explainsError(err) { // the error may surface late
		w.failf("node %d failed without an injected fault: %w", r.id, err)
		return
	}
	w.stats.Failures++
	r.reopenOrExit(err)
}

// crashBeforeLogReset may cut the power between a snapshot installation and the log reset. A full
// disk can prolong that window. The log cleaner keeps running meanwhile and drops the entries that
// the snapshot covers.
func (r *replica) crashBeforeLogReset() {
	w := r.w
	if !w.faults || w.plan.Rate[Crash] == 0 || w.rand.IntN(3) > 0 {
		return
	}
	r.logBlocked = true
	life, keep := r.incarnation, pick(w.rand, vfs.KeepNone, vfs.KeepRandom, vfs.KeepAll)
	w.runAfter(w.drawExp(time.Second), func() {
		if r.incarnation != life {
			return
		}
		w.countFault(Crash)
		w.traceFault("node %d loses power before its log is reset to the snapshot", r.id)
		r.crash(keep)
		w.schedule(w.drawDowntime(), evStart, r, 0)
	})
}

// handlePowerCut reports whether the power was cut during the last step, and crashes the node if
// so. No output of that step left the machine.
func (r *replica) handlePowerCut() bool {
	if r.disk.afterCrash == nil {
		return false
	}
	r.w.traceFault("node %d has lost power in the middle of a step", r.id)
	r.crash(vfs.KeepNone) // the surviving contents were already captured
	r.w.schedule(r.w.drawDowntime(), evStart, r, 0)
	return true
}

// crash cuts the power. The process state is lost, and keep selects the unsynced data that
// survives.
func (r *replica) crash(keep vfs.Keep) {
	r.disk.crash(keep)
	r.stop()
}

// stop stops the process. Writes made during shutdown are discarded if the disk has crashed.
func (r *replica) stop() {
	r.incarnation++
	if r.incarnation == math.MaxUint32 {
		panic("sim: incarnation counter overflow")
	}
	n := r.node
	r.life, r.bootstrapping, r.endedAt = nil, nil, r.w.now
	for i := range r.w.links[r.index] {
		r.w.links[r.index][i].busy = [lanes]time.Duration{}
	}
	if n == nil {
		return
	}
	r.node = nil
	r.port.peers = r.port.peers[:0]
	clear(r.port.links)
	clear(r.scheduled[:])
	r.pausedUntil, r.logBlocked, r.disk.syncEnd = 0, false, 0
	for _, a := range r.pending {
		a.disconnect()
	}
	r.pending = r.pending[:0]
	if err := n.Close(); err != nil && r.w.isTracing() {
		r.w.trace("node %d closes: %v", r.id, err)
	}
	if r.disk.afterCrash != nil { // the power was cut during shutdown
		r.disk.crash(vfs.KeepNone)
	}
}

// explainsReadError reports whether an injected fault of the machine or the store explains a failed read.
func (r *replica) explainsReadError(err error) bool {
	return r.hasBitRot || r.disk.bad.explainsError(err) || r.w.bucket.explainsError(err)
}
