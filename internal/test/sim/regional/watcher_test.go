package regional

import (
	"context"
	"errors"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/tlog"
)

// A watcher follows the ledger through a load balancer, which sends each request to a random
// machine. Until it gets an error, the entries that it has received must be a prefix of the history
// that it is reading. After a history_changed error, it starts over.
type watcher struct {
	*caller
	seen     tlog.Frontier
	exit     func() // ends the current incarnation of its program
	position string // of the last entry seen
	problem  error  // why the last connection ended
	// source is the machine that sent the last response, and isPrefix reports whether its history
	// continued the entries seen before.
	source   *process
	isPrefix bool
}

func newWatcher(w *world, number int) *watcher {
	v := &watcher{caller: newCaller(w, number)}
	v.route = func(string) *process { return pick(v.rand, w.running(func(p *process) bool { return !p.isCopy })) }
	v.served = func(p *process) {
		root, err := p.Ledger().RootAt(v.seen.Size())
		v.source, v.isPrefix = p, v.seen.Size() == 0 || err == nil && root == v.seen.Root()
	}
	return v
}

func (v *watcher) run(ctx context.Context) {
	for ; ctx.Err() == nil; time.Sleep(500 * time.Millisecond) {
		if v.problem = v.follow(ctx); errors.Is(v.problem, client.ErrWatchedLostTail) {
			if v.isPrefix && client.IsCode(v.problem, client.CodeHistoryChanged) {
				v.w.failf("%v rejects a valid position: %w", v.source, v.problem)
			}
			v.w.logf("the watcher starts over: %v", v.problem)
			v.w.supervisor.counts.add(watchEnded)
			v.seen, v.position = tlog.Frontier{}, ""
		}
	}
}

// follow runs one incarnation of the watcher's program, which remembers only its position. It
// returns nil if the program exits by itself.
func (v *watcher) follow(ctx context.Context) error {
	v.awaitSlot(0)
	ctx, v.exit = context.WithCancel(ctx)
	defer v.exit()
	c, err := v.newClient("ledger:1")
	if err != nil {
		return err
	}
	o := client.WatchOptions{From: new(uint64), After: v.position, KeysOnly: true, IndexRows: true,
		Interrupted: func(err error) { v.problem = err }}
	for e, err := range c.Watch(ctx, o) {
		if err != nil {
			return err
		}
		if v.receive(e); v.rand.IntN(60) == 0 {
			break
		}
	}
	return nil
}

// restart restarts the watcher's program.
func (v *watcher) restart() {
	v.exit()
	synctest.Wait()
}

func (v *watcher) receive(e *client.Entry) {
	switch {
	case e.Seq != v.seen.Size():
		v.w.failf("a watcher receives entry %d after %d entries", e.Seq, v.seen.Size())
	case !v.isPrefix:
		v.w.failf("a watcher silently continues at entry %d in the different history of %v", e.Seq, v.source)
	}
	v.seen.Append(e.LeafHash)
	v.position = e.Position()
}
