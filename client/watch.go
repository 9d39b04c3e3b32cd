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
	// watchSilence is how long a node may be silent before the client abandons it: three heartbeat
	// intervals.
	watchSilence = 30 * time.Second
	// watchLookaheadBytes is the buffer in which a watch looks for erasures to prove together.
	watchLookaheadBytes = 512 << 10
)

// WatchOptions configures [Client.Watch].
type WatchOptions struct {
	From     *uint64 // first seq; nil means the next entry, or the first at Filter.From
	Prefix   string  // only keys with this prefix
	KeysOnly bool    // omit values
	Filter   *Filter // optional; To must be zero
	// Interrupted, if set, is called with the reason for abandoning a node before the next one is
	// tried.
	Interrupted func(error)
	// Connected, if set, is called whenever a node has accepted the watch, before that node's first
	// entry. The access key's prefixes can differ from one connection to the next. Its error ends the watch.
	Connected func() error
	// After, if set, replaces From. It is the [Entry.Position] of the last entry that the caller has.
	// If the ledger no longer has that entry, the watch ends with ErrWatchedLostTail.
	After string
	// BeyondEnd, if set, is called with the size of the ledger if From is greater. The watch then
	// skips the entries below From.
	BeyondEnd func(size uint64)
	IndexRows bool // include the entries that store indexes
	// Erased, if set, is called for each erasure, in seq order with the entries. Its error ends the
	// watch. An access key with prefixes is told only of erasures that affect its keys under Prefix.
	// With Options.Verifiers, each erasure is proven, but not that none is omitted.
	Erased func(Erasure) error
	// Expired is like Erased, for each expiry of a subject's older values. Read the values that you keep
	// of that subject again, and drop those that are reported as erased.
	Expired func(Erasure) error
	// Until, if not 0, ends the watch once it has reported everything below that seq, and possibly more.
	Until uint64
}

// Watch yields each entry once, in seq order: first existing entries, then new ones as they are
// committed. Once started, it survives node and leader failures by resuming on the next endpoint.
// It ends when ctx is done or on an error that a retry cannot fix. If Options.Credentials supplies
// another access key, the watch continues after the last yielded entry with that key's prefixes.
//
// With Options.Verifiers, each entry is proven as for [Client.Entries] before it is yielded. A
// server can still delay entries: silence does not prove that nothing was written.
func (c *Client) Watch(ctx context.Context, o WatchOptions) iter.Seq2[*Entry, error] {
	if c.verifiesReads() && o.Filter.isSet() {
		return watchLocally(ctx, c, o)
	}
	return listOf(func(yield func(*Entry) bool) error {
		w := watch{c: c, o: o, yield: yield}
		return w.start(ctx)
	})
}

// A watch is one iteration over Client.Watch. o.From and o.After advance with each entry.
type watch struct {
	c           *Client
	o           WatchOptions
	yield       func(*Entry) bool
	yieldBatch  func([]*Entry) bool // replaces yield in WatchBatches
	requested   uint64              // o.From, if the watch starts earlier because that is inside a batch
	batchEnd    uint64              // the seq after the batch that was yielded last
	feed        *feedChecker        // nil without verifier keys
	begun       bool                // a node has accepted the watch
	failures    int                 // attempts since the last entry or heartbeat
	generation  uint64              // of the cluster that was watched last
	restores    uint64              // routing.restores when generation was set
	cluster     string
	callbackErr error            // of o.Connected, o.Erased or o.Expired
	unreadable  unreadableValues // as the nodes report them
	buffered    []byte           // what has arrived after the current line; valid until the next line

	credential credential // with which the stream was opened
	// delivered follows the last event that the caller has got. o.From can be further, because a node
	// skips the entries that the credential cannot see.
	delivered resumePoint
}

// A resumePoint is a seq, and the position that precedes it if that is known.
type resumePoint struct {
	from  uint64
	after string
}

// markDelivered continues the watch after an event.
func (w *watch) markDelivered(seq uint64, position string) {
	w.o.From, w.o.After = new(seq+1), position
	w.delivered = resumePoint{seq + 1, position}
}

// errCredentialReplaced ends a stream whose entries were selected for the previous credential.
var errCredentialReplaced = errors.New("client: the access key was replaced")

// adoptCredential prepares the next stream for the client's current credential, and reports whether that
// has changed. Whatever the nodes have skipped or proven since the last event was for other prefixes.
func (w *watch) adoptCredential() bool {
	current := w.c.currentCredential()
	if current == w.credential {
		return false
	}
	w.credential = current
	if w.begun {
		w.o.From, w.o.After = new(w.delivered.from), w.delivered.after
		w.feed.rewind(w.delivered.from)
	}
	return true
}

// start validates the options and runs the watch.
func (w *watch) start(ctx context.Context) (err error) {
	w.unreadable = unreadableValues{hint: w.c.opts.Hint, isEndless: true}
	defer w.unreadable.report()
	w.restores = w.c.routing.restores.Load()
	if w.o.After != "" {
		from, err := seqAfter(w.o.After)
		if err != nil {
			return err
		}
		w.o.From = &from
	}
	if !w.c.verifiesReads() {
		return w.run(ctx)
	}
	if w.feed, err = w.c.feeds.startWatch(ctx, w.c.direct(), &w.o); err == nil {
		err = w.run(ctx)
	}
	if w.callbackErr != nil {
		return err
	}
	if IsCode(err, CodeHistoryChanged) && !errors.Is(err, ErrWatchedLostTail) {
		// The client has disproven the position, which the node had not rejected.
		return fmt.Errorf("client: %w: %w", ErrWatchedLostTail, err)
	}
	return proofRequestError("watching the ledger's entries", err)
}

// run follows one node after another, until the caller stops or an error is final. Until a node has
// accepted the watch, it gives up after Options.Rounds like any other call.
func (w *watch) run(ctx context.Context) error {
	c, n := w.c, len(w.c.endpoints)
	c.surveyIfDue(ctx, w.newCall())()
	order := c.newRound(w.newCall(), c.preferred.Load())
	for attempt := uint32(0); ; attempt++ {
		if tried := attempt % order.n; tried > 0 {
			order = c.reorderRound(w.newCall(), order, tried)
		} else if attempt > 0 {
			order = c.nextRound(ctx, w.newCall(), order)
		}

		err := w.followWithCurrentCredential(ctx, order.endpointAt(attempt))
		if err == nil || w.callbackErr != nil {
			return err
		}
		// The caller must learn of lost entries and of a false or inconclusive proof, which another
		// node would hide.
		if errors.Is(err, ErrWatchedLostTail) || isVerdict(err) {
			return err
		}

		// An unprovable watch is final, unless this node merely lacks the signing key. Another
		// member may have that key.
		if errors.Is(err, ErrUnprovable) && !IsCode(err, CodeCannotSign) {
			return err
		}

		w.failures++
		again := c.isTransient(ctx, err)
		if e, ok := errors.AsType[*Error](err); ok && e.Status == http.StatusInternalServerError {
			again = w.failures < n // Data that is corrupt on one node may be intact on another.
		}
		cannotBegin := !w.begun && w.failures >= c.opts.Rounds*n
		// isTransient takes a ProtocolError for a lost response. A watch that has begun has no
		// limit on attempts, so it would otherwise request the same invalid stream forever.
		if ctx.Err() != nil || !again || errors.As(err, new(*ProtocolError)) || cannotBegin {
			return cmp.Or(ctx.Err(), err)
		}

		if w.begun && w.o.Interrupted != nil {
			w.o.Interrupted(err)
		}
		if w.failures%n == 0 { // Every endpoint has had its turn.
			if err := c.opts.Sleep(ctx, c.retryDelay(w.failures/n, err)); err != nil {
				return err
			}
		}
	}
}

func (w *watch) newCall() *call {
	var q query
	if w.o.From != nil {
		q.addUint("from", *w.o.From)
	}
	if w.o.After != "" {
		q.add("cursor", w.o.After)
	}
	if w.o.Prefix != "" {
		q.add("prefix", w.o.Prefix)
	}
	if w.o.Until > 0 {
		q.addUint("until", w.o.Until)
	}
	q.addFlag("keys_only", w.o.KeysOnly)
	q.addFlag("index_rows", w.o.IndexRows)
	q.addFlag("erasures", w.o.Erased != nil)
	q.addFlag("expiries", w.o.Expired != nil)
	q.addFlag("whole_batches", w.yieldBatch != nil)
	w.o.Filter.addTo(&q)
	return &call{method: http.MethodGet, target: watchPath + q.String(), header: map[string]string{"Accept": mediaNDJSON},
		limit: 1 << 20, unread: true}
}

// followWithCurrentCredential is like followNode, but opens a new stream whenever the credential is replaced.
// It disregards the error of the old stream, whose entries may have been compared with the new proofs.
func (w *watch) followWithCurrentCredential(ctx context.Context, at uint32) error {
	w.adoptCredential()
	for {
		err := w.followNode(ctx, at)
		isFinal := err == nil || w.callbackErr != nil || ctx.Err() != nil || errors.As(err, new(*ForkError))
		if isFinal || !w.adoptCredential() {
			return err
		}
	}
}

// followNode watches one node. It returns nil if the caller stopped iterating.
func (w *watch) followNode(ctx context.Context, at uint32) error {
	// A cluster that a failover has replaced could deliver entries that the ledger does not have.
	if err := w.c.checkGeneration(at); err != nil {
		return err
	}

	// Open the stream. A node sends heartbeats, so silence means that it or the connection has failed.
	endpoint := w.c.endpoints[at]
	name := cmp.Or(w.c.opts.Name, endpoint)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silent := time.AfterFunc(watchSilence, func() { cancel(timeoutError(name + " has sent nothing for " + watchSilence.String())) })
	defer silent.Stop()
	r, spare := w.newCall(), w.c.spareEndpoints(endpoint, nil)
	// After leave, the client's next call starts elsewhere.
	leave := func() { w.c.preferred.CompareAndSwap(at, (at+1)%uint32(len(w.c.endpoints))) }
	stop := w.c.guardAttempt(ctx, endpoint, spare, r, cancel)
	resp, err := w.c.sendRequest(ctx, endpoint, r)
	stop()
	if err != nil {
		leave()
		return err
	}
	defer resp.Body.Close()

	from, err := strconv.ParseUint(resp.Header.Get("X-Scribe-From"), 10, 64)
	if resp.StatusCode != http.StatusOK || err != nil {
		_, err = w.c.readResponse(endpoint, r, resp)
		return w.explainRejection(ctx, resp.Header, err)
	}

	// Another cluster may have lost entries that the caller has, and reused their seqs.
	cluster := resp.Header.Get("X-Scribe-Cluster")
	if w.begun && cluster != w.cluster {
		w.leaveCluster(generationOf(resp.Header), cluster)
	}
	if err := w.enterCluster(ctx, generationOf(resp.Header), cluster); err != nil {
		return err
	}
	w.cluster = cluster

	// The node chooses the start only if the watch has none, or starts inside a batch. A later
	// stream therefore cannot skip entries by its header.
	w.alignToBatch(from)
	w.o.From = cmp.Or(w.o.From, &from)
	w.adoptPosition(resp.Header.Get("X-Scribe-Position"))
	if !w.begun {
		w.feed.begin(w.o.After)
		w.begun, w.delivered = true, resumePoint{*w.o.From, w.o.After}
	}
	reportBeyondEnd(resp.Header, w.o.BeyondEnd)

	if w.o.Connected != nil {
		silent.Stop() // The caller's time is not the node's silence.
		w.callbackErr = w.o.Connected()
		if w.callbackErr != nil {
			return w.callbackErr
		}
	}

	// The watchdog derives the time for its probes from the context's deadline. An idle stream is
	// normal for a watch, so a near deadline must not make the node look hung.
	watchdog := func() func() { return w.c.startWatchdog(context.WithoutCancel(ctx), endpoint, spare, cancel) }
	lines := w.newLineScanner(guardedReader{idleTimeoutReader{resp.Body, silent}, watchdog})
	for lines.Scan() {
		// Another call may have learned of a failover since the stream was opened.
		if err := w.c.checkGeneration(at); err != nil {
			return err
		}
		if w.c.currentCredential() != w.credential {
			// The stream has the entries that the previous access key may read, but the proofs
			// would be fetched with the new one.
			return errCredentialReplaced
		}
		if more, err := w.handleLine(ctx, lines.Bytes(), name, resp.Header); !more {
			return err
		}

		// A stream that makes progress resets the backoff.
		w.failures = 0
	}

	// A node ends a watch with a final line, so this stream was cut off.
	if context.Cause(ctx) == errHangs {
		// Other calls would hang on this node too.
		leave()
	}
	if errors.Is(lines.Err(), bufio.ErrTooLong) {
		// Another stream would repeat the same line, so this error must be one that run does not
		// retry.
		return w.c.tooLarge(name, w.c.opts.MaxResponseBytes)
	}
	return fmt.Errorf("client: watching %s: %w", name, cmp.Or(context.Cause(ctx), lines.Err(), io.ErrUnexpectedEOF))
}

func (w *watch) wantsErasures() bool { return w.o.Erased != nil || w.o.Expired != nil }

// newLineScanner returns a scanner that maintains w.buffered, and drops a truncated last line.
func (w *watch) newLineScanner(stream io.Reader) *bufio.Scanner {
	limit := int(min(w.c.opts.MaxResponseBytes, math.MaxInt))
	var buffer []byte
	if w.feed != nil && w.wantsErasures() {
		buffer = make([]byte, min(limit, watchLookaheadBytes))
	}
	lines := bufio.NewScanner(stream)
	lines.Buffer(buffer, limit)
	lines.Split(func(data []byte, _ bool) (int, []byte, error) {
		length, line, err := bufio.ScanLines(data, false)
		w.buffered = data[length:]
		return length, line, err
	})
	return lines
}

// ErrWatchedLostTail ends a watch that has passed entries that were lost in a failover or a
// restore. Their seqs now belong to other entries.
var ErrWatchedLostTail = errors.New("the watch has returned entries that were lost in a failover or restore")

// explainRejection returns the error for a response that did not start a watch. err is its problem,
// if any.
func (w *watch) explainRejection(ctx context.Context, h http.Header, err error) error {
	if err == nil {
		return &ProtocolError{Path: watchPath, Problem: "missing X-Scribe-From"}
	}
	if !IsCode(err, CodeHistoryChanged) {
		return err
	}
	// If the generation has changed, either the node is outdated, or there was a failover and the
	// ledger can report which entries were lost.
	if generation := generationOf(h); w.begun && generation != w.generation {
		if err := w.enterCluster(ctx, generation, ""); err != nil {
			return err
		}
	}
	return fmt.Errorf("client: %w: %w", ErrWatchedLostTail, err)
}

// adoptPosition resumes the watch from a position that a server has sent, provided that the
// position directly precedes the watch's next seq.
func (w *watch) adoptPosition(text string) {
	if next, err := seqAfter(text); err == nil && next == *w.o.From {
		w.o.After = text
	}
}

// leaveCluster forgets what may not hold in another cluster, which has the given generation.
func (w *watch) leaveCluster(generation uint64, cluster string) {
	w.feed.forget()
	w.c.guard.reread()
	if restores := w.c.routing.restores.Load(); restores != w.restores {
		// Generations do not order the clusters across a restore. The node checks the watch's position.
		w.restores, w.generation, w.cluster = restores, generation, cluster
	}
}

// enterCluster checks that the watch can continue without a gap in the given cluster and
// generation.
func (w *watch) enterCluster(ctx context.Context, generation uint64, cluster string) error {
	isOtherCluster := cluster != w.cluster && cluster != "" && w.cluster != ""
	if generation > 0 && generation == w.generation && isOtherCluster {
		// Neither cluster continues the other, so no key change states where their histories part.
		return fmt.Errorf("client: clusters %q and %q were created by competing failovers, so possibly %w", w.cluster, cluster, ErrWatchedLostTail)
	}
	if !w.begun || generation == w.generation {
		// A watch that has not begun has delivered no entry that a failover could have lost. An
		// unchanged generation means that there was no failover.
		w.generation = generation
		return nil
	}
	if generation < w.generation {
		// A failover has replaced this cluster, so its newer entries are not the ledger's.
		return fmt.Errorf("client: %w", ErrOutdated)
	}

	// Each failover publishes a key change that states how many entries it has kept. The watch can
	// continue only if every failover since its generation has kept all entries that it has passed.
	// A cluster's generation is the number of its first key change, which is After+1.
	changes, err := w.c.FetchKeyChanges(ctx)
	if err != nil {
		return err
	}
	for _, text := range changes {
		change, _, err := sign.ParseChange(text)
		if err != nil || change.After < w.generation {
			// An invalid change states nothing. An earlier change ended a cluster before the
			// watch's, so its size does not limit the entries that the watch has passed.
			continue
		}
		if end, ok := change.End(); ok && *w.o.From > end.Size {
			return fmt.Errorf("client: the ledger has failed over, and %w: discard the entries from seq %d and watch from there", ErrWatchedLostTail, end.Size)
		}
		if change.After+1 >= generation {
			// This change has started the node's cluster, so all failovers up to it are checked.
			w.generation = generation
			return nil
		}
	}

	// Without that change, the new cluster may have reused seqs that the watch has passed.
	return errors.New("client: the ledger has a new cluster, which has not yet published its failover point")
}

// handleLine handles a heartbeat, an entry, a batch or the final line.
func (w *watch) handleLine(ctx context.Context, line []byte, endpoint string, h http.Header) (more bool, err error) {
	if len(line) == 0 {
		// A heartbeat only shows that the stream is alive.
		return true, nil
	}
	if w.wantsErasures() && isErasureEvent(line) {
		err := w.handleErasure(ctx, line)
		return err == nil, err
	}
	if cause, ok := causeOfEvent(line); ok {
		err := w.unreadable.addEvent(cause, line)
		return err == nil, err
	}

	e := new(Entry)
	if w.yieldBatch == nil {
		err = e.UnmarshalJSON(line)
	} else if entries, invalid := parseBatchEvent(line); invalid == nil {
		return w.handleBatch(ctx, entries)
	} else {
		err = invalid
	}
	if err != nil {
		// A line that is no event must be the final line, which states the seq at which the watch
		// can resume.
		var end wireFailure
		if json.Unmarshal(line, &end) != nil || end.Resume == nil {
			return false, &ProtocolError{Path: watchPath, Problem: err.Error()}
		}
		if w.o.Until > 0 && *end.Resume >= w.o.Until {
			// A verifying watch proves that no selected entry remains before Until. The node could
			// otherwise omit the last entries by ending the watch early.
			return false, w.feed.finish(ctx, w.o.Until)
		}
		// A watch that has a position moves only to another one, so that the next node can still
		// detect lost entries.
		if w.o.After == "" || end.Position != "" {
			w.o.From = new(max(*w.o.From, *end.Resume))
			w.adoptPosition(end.Position)
		}
		return false, end.toError(endpoint, h)
	}

	if e.Seq < *w.o.From {
		// The caller has this entry already, or has not asked for it.
		return false, &ProtocolError{Path: watchPath, Problem: fmt.Sprintf("got entry %d, want %d or later", e.Seq, *w.o.From)}
	}
	if w.feed != nil {
		if err := w.feed.check(ctx, e); err != nil {
			return false, err
		}
	}
	w.markDelivered(e.Seq, e.Position())
	return w.yield(e), nil
}

// An idleTimeoutReader is a reader that times out while waiting for bytes. Its timer does not run
// while the caller processes them.
type idleTimeoutReader struct {
	io.Reader
	timer *time.Timer
}

func (r idleTimeoutReader) Read(p []byte) (int, error) {
	r.timer.Reset(watchSilence)
	defer r.timer.Stop()
	return r.Reader.Read(p)
}
