package forward

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/history"
	"github.com/scribe-ledger/scribe/internal/base/backoff"
	"github.com/scribe-ledger/scribe/internal/security/position"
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
	Skip          string // the id of a line to omit if the receiver does not accept it
	SignedAnswers bool   // as in the client's options

	PositionFile string
	Receiver     *Receiver
	Logger       *slog.Logger
	Metrics      prometheus.Registerer
	// IsUnavailable reports whether an error of the client means that no node can respond for now.
	IsUnavailable func(error) bool
}

// A Forwarder sends the entries of one ledger to one receiver. It is not safe for concurrent use.
type Forwarder struct {
	opts    Options
	client  *client.Client
	file    *positionFile
	monitor *monitor
	batches *batcher

	saved   savedPosition // as in the file, or as it will first be saved
	hasFile bool

	failures       int  // requests since the last accepted one, apart from those that were divided
	isLineRejected bool // the receiver has rejected the next line alone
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

	f := &Forwarder{opts: o, client: c, file: file, monitor: newMonitor(o.Logger, o.Metrics), batches: newBatcher(o.Skip)}
	f.hasFile = saved != nil
	if f.hasFile {
		f.saved = *saved
	} else {
		f.saved = savedPosition{Version: positionVersion, Position: cmp.Or(o.After, position.Position{}.String())}
	}

	// Without this check, a supervisor's restarts would send the same batch again and again.
	if err := f.checkSavable(); err != nil {
		return nil, errors.Join(err, file.lock.Close())
	}
	return f, nil
}

// checkSavable returns an error if the position cannot be saved. It changes no position.
func (f *Forwarder) checkSavable() error {
	if f.hasFile {
		return f.file.save(f.saved)
	}
	return f.file.checkCreatable(f.saved)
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
		case client.Refused(err) && ctx.Err() != nil, errors.Is(err, errUnsaved):
			// A stop must not hide these.
			return err
		case ctx.Err() != nil:
			f.opts.Logger.Info("stopped", "after", f.saved.Position)
			return nil
		case errors.Is(err, client.ErrWatchedLostTail) && suspect == f.saved.Position:
			return f.lostPositionError()
		case errors.Is(err, client.ErrWatchedLostTail):
			// The watch reads ahead, so the lost entries may all follow the saved position. A new
			// watch from there shows whether they do.
			suspect = f.saved.Position
			f.opts.Logger.Warn("the ledger lacks an entry that was read; checking the saved position", "after", suspect)
		case errors.Is(err, errAccessChanged), errors.Is(err, errValuesOutdated):
			// The next watch checks the access key, and reads the values again.
		case f.opts.IsUnavailable(err):
			f.monitor.reportUnavailable(err)
			_ = backoff.Sleep(ctx, retryDelay(failures)) // The next watch notices a done context.
		default:
			return err
		}
	}
}

// A coverage is what the ledger lets the forwarder read, and what the forwarder omits of that.
type coverage struct {
	scope []string // the prefixes of the access key
	own   history.OwnRecords
}

// errAccessChanged ends a watch whose new connection has another coverage than its first.
var errAccessChanged = errors.New("the access key's prefixes or the reserved prefix have changed")

func (f *Forwarder) readCoverage(ctx context.Context) (coverage, error) {
	scope, err := f.client.KeyPrefixes(ctx)
	if err != nil {
		return coverage{}, err
	}

	own, err := history.FindOwnRecords(ctx, f.client)
	return coverage{scope: scope, own: own}, err
}

// checkCoverage returns errAccessChanged unless the coverage is still want. With fewer prefixes, the
// next line would move the position past the lines that the watch has omitted.
func (f *Forwarder) checkCoverage(ctx context.Context, want coverage) error {
	got, err := f.readCoverage(ctx)
	if err != nil {
		return err
	}
	if !slices.Equal(got.scope, want.scope) || got.own != want.own {
		return errAccessChanged
	}
	return nil
}

// follow delivers the lines of one watch from the saved position, and returns the error that has ended it.
func (f *Forwarder) follow(ctx context.Context) error {
	covered, err := f.readCoverage(ctx)
	if err != nil {
		return err
	}
	if err := f.adoptSelection(covered.scope); err != nil {
		return err
	}

	feed := startFeed(ctx, f.client, feedOptions{
		Options:     history.Options{Prefix: f.opts.Prefix, SubjectValues: f.opts.SubjectValues},
		own:         covered.own,
		after:       f.saved.Position,
		isSigned:    f.opts.SignedAnswers || len(covered.scope) > 0,
		interrupted: f.monitor.reportUnavailable,
		// A node ends a connection when the access key's rights change, so no change escapes this check.
		connected: func(ctx context.Context) error { return f.checkCoverage(ctx, covered) },
	})
	defer feed.stop()

	return f.deliver(ctx, feed)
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
