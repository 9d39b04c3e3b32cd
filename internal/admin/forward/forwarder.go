package forward

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/history"
	"github.com/scribe-ledger/scribe/internal/base/backoff"
	"github.com/scribe-ledger/scribe/internal/base/position"
	"github.com/scribe-ledger/scribe/sign"
)

const (
	// DrainTime is how long the request in progress may continue after the context of Run is done.
	DrainTime = 20 * time.Second

	minRetryDelay = 100 * time.Millisecond
	maxRetryDelay = 10 * time.Second
)

// ErrEntriesLost indicates that the ledger no longer has the last entry that was forwarded.
var ErrEntriesLost = errors.New("a restore or failover has lost entries that were forwarded")

// Options configures a Forwarder. Only the fields up to SignedAnswers are optional.
type Options struct {
	Prefix        string
	SubjectValues bool   // send the plaintext of values that have a subject
	After         string // where to begin without a position file; the default is the start
	SignedAnswers bool   // as in the client's options

	PositionFile string
	Receiver     *Receiver
	Logger       *slog.Logger
	Metrics      prometheus.Registerer
	// IsUnavailable reports whether an error of the client means that no node can respond for now.
	IsUnavailable func(error) bool
	// CredentialChanges counts how often the client's access key or certificate has been replaced.
	CredentialChanges func() uint64
}

// A Forwarder sends the entries of one ledger to one receiver. It is not safe for concurrent use.
type Forwarder struct {
	opts    Options
	client  *client.Client
	file    *positionFile
	monitor *monitor

	saved   savedPosition // as in the file, or as it will first be saved
	hasFile bool
}

// Open locks and reads the position file. It contacts neither the ledger nor the receiver. c must have
// verifier keys. The caller must call Close.
func Open(c *client.Client, o Options) (*Forwarder, error) {
	if len(c.Verifiers()) == 0 {
		return nil, errors.New("forwarding requires a verifier key")
	}

	file, err := lockPositionFile(o.PositionFile)
	if err != nil {
		return nil, err
	}
	saved, err := file.load()
	if err != nil {
		return nil, errors.Join(err, file.lock.Close())
	}

	f := &Forwarder{opts: o, client: c, file: file, monitor: newMonitor(o.Logger, o.Metrics)}
	f.hasFile = saved != nil
	if f.hasFile {
		f.saved = *saved
	} else {
		f.saved = savedPosition{Version: positionVersion, Position: cmp.Or(o.After, position.Position{}.String())}
	}
	return f, nil
}

// Close releases the position file.
func (f *Forwarder) Close() error {
	f.opts.Receiver.client.CloseIdleConnections()
	return f.file.lock.Close()
}

// Run forwards lines until ctx is done, and then returns nil. It waits for a ledger or a receiver that
// is unavailable, and returns an error only if it cannot continue without skipping or inventing a line.
func (f *Forwarder) Run(ctx context.Context) error {
	if f.hasFile && f.opts.After != "" {
		f.opts.Logger.Info("--after has no effect, because the position file exists")
	}
	f.opts.Logger.Info("forwarding", "after", f.saved.Position)
	stopNotice := context.AfterFunc(ctx, func() { f.opts.Logger.Info("draining") })
	defer stopNotice()

	var suspect string // the position at which the last watch has reported lost entries
	for failures := 1; ; failures++ {
		err := f.follow(ctx)
		switch {
		case ctx.Err() != nil && !client.Refused(err):
			f.opts.Logger.Info("stopped", "after", f.saved.Position)
			return nil
		case errors.Is(err, client.ErrWatchedLostTail) && suspect == f.saved.Position:
			return f.lostPositionError()
		case errors.Is(err, client.ErrWatchedLostTail):
			// The watch reads ahead, so the lost entries may all follow the saved position. A new
			// watch from there shows whether they do.
			suspect = f.saved.Position
			f.opts.Logger.Warn("the ledger lacks an entry that was read; checking the saved position", "after", suspect)
		case errors.Is(err, errCredentialReplaced):
			// The next watch begins by checking what the new credential selects.
		case f.opts.IsUnavailable(err):
			f.monitor.reportUnavailable(err)
			_ = backoff.Sleep(ctx, retryDelay(failures)) // The next watch notices a done context.
		default:
			return err
		}
	}
}

// follow delivers the lines of one watch from the saved position, and returns the error that has ended it.
func (f *Forwarder) follow(ctx context.Context) error {
	checked := f.opts.CredentialChanges()
	scope, err := f.client.KeyPrefixes(ctx)
	if err != nil {
		return err
	}
	if err := f.adoptSelection(scope); err != nil {
		return err
	}

	feed := startFeed(ctx, f.client, feedOptions{
		Options:     history.Options{Prefix: f.opts.Prefix, SubjectValues: f.opts.SubjectValues},
		after:       f.saved.Position,
		isSigned:    f.opts.SignedAnswers || len(scope) > 0,
		interrupted: f.monitor.reportUnavailable,

		isCredentialReplaced: func() bool { return f.opts.CredentialChanges() != checked },
	})
	defer feed.stop()

	// A request that has begun is finished, so that a planned stop sends no line twice.
	draining, cancel := withGrace(ctx, DrainTime)
	defer cancel()

	batches := newBatcher(feed)
	for failures := 0; ; {
		batch := batches.next()

		// After most failures of the watch, the verified lines before it are still delivered. Lost
		// entries are not the ledger's any more, and a signal must not wait for the whole queue.
		mustStop := ctx.Err() != nil || errors.Is(feed.failure(), client.ErrWatchedLostTail)
		if batch == nil || mustStop {
			return cmp.Or(feed.failure(), ctx.Err())
		}

		f.monitor.oldest.Store(new(batch[0].time))
		err := f.opts.Receiver.post(draining, batch)
		response, _ := errors.AsType[*statusError](err)
		isDivisible := len(batch) > 1 && response != nil && response.status == http.StatusRequestEntityTooLarge

		switch {
		case err == nil:
			if failures > 0 {
				f.opts.Logger.Info("the receiver accepts lines again", "failures", failures)
			}
			failures = 0

			if err := f.savePosition(ctx, batch); err != nil {
				return err
			}
			batches.accept(batch)
			if batches.isEmpty() {
				f.monitor.oldest.Store(nil)
			}
		case isDivisible:
			batches.halve(batch)
		default:
			failures++
			f.monitor.reportUndelivered(batch, err)

			// A receiver that is down must not keep the operator from learning of a failed proof.
			select {
			case <-time.After(delayAfter(response, failures)):
			case <-feed.ended:
				return feed.err
			}
		}
	}
}

// adoptSelection records what the forwarder selects with an access key that has the prefixes in scope.
// It fails if the saved position was reached with another selection.
func (f *Forwarder) adoptSelection(scope []string) error {
	wanted := newSelection(f.opts.Prefix, scope, f.opts.SubjectValues)
	if len(wanted.Prefixes) == 0 {
		return fmt.Errorf("the access key can read no key under %q; its prefixes are %q", f.opts.Prefix, scope)
	}
	if f.hasFile && !wanted.equals(f.saved.selection) {
		return fmt.Errorf("the position in %s is for %v, but this command and its access key select %v; "+
			"restore the earlier selection, or give a new --position file, and --after %s to omit the earlier entries",
			f.file.name, f.saved.selection, wanted, f.saved.Position)
	}

	f.saved.selection = wanted
	return nil
}

// savePosition saves the position after a batch that the receiver has accepted. It waits for a disk that
// is full, because a restart would send the batch again, and again after each further restart.
func (f *Forwarder) savePosition(ctx context.Context, batch []line) error {
	f.monitor.lines.Add(float64(len(batch)))

	reached := f.saved
	reached.Position = batch[len(batch)-1].position
	reached.Ledger = f.ledgerName()

	for failures := 1; ; failures++ {
		err := f.file.save(reached)
		if err == nil {
			f.saved, f.hasFile = reached, true
			return nil
		}

		f.monitor.reportUnsaved(err)
		if err := backoff.Sleep(ctx, retryDelay(failures)); err != nil {
			return err
		}
	}
}

// ledgerName returns the ledger's origin without the parts that restores and failovers have added.
func (f *Forwarder) ledgerName() string {
	origin := sign.Public{Verifier: f.client.Verifiers()[0]}.Origin()
	for sign.IsSuccessor(origin) {
		origin = origin[:strings.LastIndex(origin, "/")]
	}
	return origin
}

// lostPositionError explains why the ledger does not have the saved position.
func (f *Forwarder) lostPositionError() error {
	switch {
	case !f.hasFile:
		return fmt.Errorf("the ledger has no entry at --after %s; that position is from another ledger, "+
			"or a restore or failover has lost it", f.saved.Position)
	case f.saved.Ledger != f.ledgerName():
		return fmt.Errorf("the position in %s is from the ledger %s, but the verifier key is for %s; "+
			"check the endpoint, or give a new --position file", f.file.name, f.saved.Ledger, f.ledgerName())
	}
	return fmt.Errorf("%w: the ledger no longer has the entry at position %s of %s; %s and that scribe entries --after accepts",
		ErrEntriesLost, f.saved.Position, f.file.name, restartAdvice)
}

func retryDelay(failures int) time.Duration {
	return backoff.Delay(minRetryDelay, maxRetryDelay, failures, rand.Float64())
}

// delayAfter returns the wait before a request is repeated. response is nil if there was none.
func delayAfter(response *statusError, failures int) time.Duration {
	if response == nil {
		return retryDelay(failures)
	}
	return max(retryDelay(failures), response.retryAfter)
}

// withGrace returns a context that is done some time after parent.
func withGrace(parent context.Context, grace time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(parent))
	stop := context.AfterFunc(parent, func() {
		_ = backoff.Sleep(ctx, grace) // It fails only if ctx is done already.
		cancel()
	})

	return ctx, func() {
		stop()
		cancel()
	}
}
