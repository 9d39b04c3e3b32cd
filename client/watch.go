package client

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"math"
	"net/http"
	"strconv"
	"time"

	"github.com/scribe-ledger/scribe/sign"
)

const (
	watchPath   = "/v1/watch"
	mediaNDJSON = "application/x-ndjson"
	// watchSilence is how long a node may send nothing before it is left: three of its signs of life.
	watchSilence = 30 * time.Second
)

// WatchOptions say what is watched.
type WatchOptions struct {
	From     *uint64 // first seq; nil is the next one to come, or the first one at Filter.From
	Prefix   string  // only entries whose keys begin with this
	KeysOnly bool    // leave values out
	Filter   *Filter // without a To; nil for none
	// Interrupted is told why a node was left, before the next one is tried. nil for nobody.
	Interrupted func(error)
}

// Watch yields entries in seq order, each once: those that there are, then new ones as they commit. Once it has begun it outlasts
// nodes and leaders: it goes on at the next endpoint until the context ends, or an error that no retry mends.
//
// Entries come without proofs, so with Options.Verifiers it is ErrUnprovable. Entries proves what it reads.
func (c *Client) Watch(ctx context.Context, o WatchOptions) iter.Seq2[*Entry, error] {
	if c.checks() {
		return failedList(fmt.Errorf("%w: a watch has no proofs", ErrUnprovable))
	}
	return listOf(func(yield func(*Entry) bool) error {
		w := watch{c: c, o: o, yield: yield}
		return w.run(ctx)
	})
}

// watch is one walk over Client.Watch. Its o.From moves on with the entries.
type watch struct {
	c          *Client
	o          WatchOptions
	yield      func(*Entry) bool
	begun      bool   // a node has taken it
	failures   int    // attempts since the last entry or sign of life
	generation uint64 // of the cluster that it has last watched
	cluster    string
}

func (w *watch) run(ctx context.Context) error {
	c, n := w.c, len(w.c.endpoints)
	c.measure(ctx, w.request())()
	order := c.round(w.request(), c.preferred.Load())
	for attempt := uint32(0); ; attempt++ {
		if tried := attempt % order.n; tried > 0 {
			order = c.reorder(w.request(), order, tried)
		} else if attempt > 0 {
			order = c.nextRound(ctx, w.request(), order)
		}
		err := w.follow(ctx, order.at(attempt))
		if err == nil || errors.Is(err, ErrWatchedLostTail) {
			return err
		}
		w.failures++
		again, _ := c.judge(ctx, err)
		if e, ok := errors.AsType[*Error](err); ok && e.Status == http.StatusInternalServerError {
			again = w.failures < n // what is damaged on one node may be whole on the next
		}
		if ctx.Err() != nil || !again || errors.As(err, new(*ProtocolError)) || !w.begun && w.failures >= c.opts.Rounds*n {
			return cmp.Or(ctx.Err(), err)
		}
		if w.begun && w.o.Interrupted != nil {
			w.o.Interrupted(err)
		}
		if w.failures%n == 0 {
			if err := c.opts.Sleep(ctx, c.backoff(w.failures/n, err)); err != nil {
				return err
			}
		}
	}
}

func (w *watch) request() *call {
	var q query
	if w.o.From != nil {
		q.addUint("from", *w.o.From)
	}
	if w.o.Prefix != "" {
		q.add("prefix", w.o.Prefix)
	}
	q.addFlag("keys_only", w.o.KeysOnly)
	w.o.Filter.addTo(&q)
	return &call{method: http.MethodGet, target: watchPath + q.String(), header: map[string]string{"Accept": mediaNDJSON}, limit: 1 << 20}
}

// follow watches one node. nil says that the caller wants no more.
func (w *watch) follow(ctx context.Context, at uint32) error {
	if err := w.c.admit(at); err != nil {
		return err
	}
	endpoint := w.c.endpoints[at]
	name := cmp.Or(w.c.opts.Name, endpoint)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silent := time.AfterFunc(watchSilence, func() { cancel(timeoutError(name + " has sent nothing for " + watchSilence.String())) })
	defer silent.Stop()
	r := w.request()
	stop := w.c.guard(ctx, endpoint, w.c.spare(endpoint, nil), r, cancel)
	resp, err := w.c.send(ctx, endpoint, r)
	if stop(); err != nil {
		w.c.preferred.CompareAndSwap(at, (at+1)%uint32(len(w.c.endpoints))) // the next call begins elsewhere
		return err
	}
	defer resp.Body.Close()
	from, err := strconv.ParseUint(resp.Header.Get("X-Scribe-From"), 10, 64)
	if resp.StatusCode != http.StatusOK || err != nil {
		if _, err = w.c.receive(endpoint, r, resp); err == nil {
			err = &ProtocolError{Path: watchPath, Problem: "it does not say where it begins"}
		}
		return err
	}
	cluster := resp.Header.Get("X-Scribe-Cluster")
	if err := w.enter(ctx, generationOf(resp.Header), cluster); err != nil {
		return err
	}
	w.cluster = cluster
	w.begun, w.o.From = true, cmp.Or(w.o.From, &from)
	lines := bufio.NewScanner(impatient{resp.Body, silent})
	lines.Buffer(nil, int(min(w.c.opts.MaxResponseBytes, math.MaxInt)))
	lines.Split(func(b []byte, _ bool) (int, []byte, error) { return bufio.ScanLines(b, false) }) // a line that is cut off is none
	for lines.Scan() {
		if err := w.c.admit(at); err != nil {
			return err
		}
		if more, err := w.take(lines.Bytes(), name, resp.Header); !more {
			return err
		}
		w.failures = 0
	}
	if errors.Is(lines.Err(), bufio.ErrTooLong) {
		return w.c.tooLarge(name, w.c.opts.MaxResponseBytes)
	}
	return fmt.Errorf("client: watching %s: %w", name, cmp.Or(context.Cause(ctx), lines.Err(), io.ErrUnexpectedEOF))
}

// ErrWatchedLostTail ends a watch that has passed entries which a fail-over has lost. Other entries have their seqs now.
var ErrWatchedLostTail = errors.New("the watch has passed entries that only the lost region had")

// enter checks that the watch can go on without a gap in the cluster of a generation.
func (w *watch) enter(ctx context.Context, generation uint64, cluster string) error {
	if generation > 0 && generation == w.generation && cluster != w.cluster && cluster != "" && w.cluster != "" {
		return fmt.Errorf("client: clusters %q and %q came of rival fail-overs, and it may be that %w", w.cluster, cluster, ErrWatchedLostTail)
	}
	if !w.begun || generation == w.generation {
		w.generation = generation
		return nil
	}
	if generation < w.generation {
		return fmt.Errorf("client: %w", ErrOutdated)
	}
	changes, err := w.c.FetchKeyChanges(ctx)
	if err != nil {
		return err
	}
	for _, text := range changes {
		change, _, err := sign.ParseChange(text)
		if err != nil || change.After < w.generation {
			continue
		}
		if end, ok := change.End(); ok && *w.o.From > end.Size {
			return fmt.Errorf("client: the ledger has failed over, and %w: discard those from %d on, and watch from there", ErrWatchedLostTail, end.Size)
		}
		if change.After+1 >= generation {
			w.generation = generation
			return nil
		}
	}
	return errors.New("client: the ledger has a new cluster, which has yet to say with which entries it began")
}

// take takes a line: a sign of life, an entry, or the last one.
func (w *watch) take(line []byte, endpoint string, h http.Header) (more bool, err error) {
	if len(line) == 0 {
		return true, nil
	}
	e := new(Entry)
	if err := e.UnmarshalJSON(line); err != nil {
		var end wireFailure
		if json.Unmarshal(line, &end) != nil || end.Resume == nil {
			return false, &ProtocolError{Path: watchPath, Problem: err.Error()}
		}
		w.o.From = new(max(*w.o.From, *end.Resume))
		return false, end.failure(endpoint, h)
	}
	if e.Seq < *w.o.From {
		return false, &ProtocolError{Path: watchPath, Problem: fmt.Sprintf("entry %d comes where one from %d on should", e.Seq, *w.o.From)}
	}
	w.o.From = new(e.Seq + 1)
	return w.yield(e), nil
}

// impatient lets a timer run while it waits for bytes, and not while the caller works on them.
type impatient struct {
	io.Reader
	timer *time.Timer
}

func (r impatient) Read(p []byte) (int, error) {
	r.timer.Reset(watchSilence)
	defer r.timer.Stop()
	return r.Reader.Read(p)
}
