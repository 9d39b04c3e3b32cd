package masterkey

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/backoff"
	"github.com/scribe-ledger/scribe/internal/base/dial"
	"github.com/scribe-ledger/scribe/internal/security/subject"
)

const (
	// Timeout limits one attempt to get the keys from the key service.
	Timeout = 20 * time.Second
	// defaultWait is the default of Options.Wait.
	defaultWait = 2 * time.Second
	// The pause between attempts doubles from minPause to maxPause.
	minPause = 250 * time.Millisecond
	maxPause = 10 * time.Second

	// maxTextBytes limits the file and the command's output. It fits over a thousand plain keys.
	maxTextBytes = 64 << 10
)

// Options configures a Source. Exactly one of File and Command must be set.
type Options struct {
	File    string   // may be a pipe
	Command []string // the program and its arguments
	// DecryptKMS decrypts a ciphertext of AWS KMS. If it is nil, such lines are rejected.
	DecryptKMS func(ctx context.Context, ciphertext []byte) ([]byte, error)
	// Wait is how long the key service may take before it counts as unavailable. Until then, Await
	// waits for it and Problem reports nothing. Default 2 s.
	Wait time.Duration
	// MayProbe allows calls to the key service after the keys are loaded.
	MayProbe bool
	// ProbeInterval is the time between probes. The default is a minute for File. By default, Command
	// runs only for Probe, and again while it fails.
	ProbeInterval time.Duration

	Logger *slog.Logger // nil discards the log
}

// A Source holds the current master keys.
type Source struct {
	opts   Options
	keys   atomic.Pointer[subject.MasterKeys]
	loaded chan struct{} // capacity 1

	mu      sync.Mutex           // serializes Start, Reload and Close
	text    string               // the content of Options.File; guarded by mu
	pending atomic.Pointer[load] // the newest load; nil if the keys need no service, or before Start
}

// A load is a series of attempts to get the keys from the key service, and the probes that follow.
type load struct {
	cancel  context.CancelFunc
	ended   chan struct{} // closed when the goroutine returns
	settled chan struct{} // closed when the first attempt ends, or after Options.Wait
	// probeRequests is unbuffered. The goroutine closes each request once a recent probe has ended.
	probeRequests chan chan struct{}

	isComplete atomic.Bool             // every key has arrived
	failure    atomic.Pointer[failure] // of the last attempt or probe, or nil
}

// A failure describes an attempt or a probe that has not yielded every key.
type failure struct {
	err      error // states the consequence, and then the cause
	hasFirst bool  // the first key has arrived nevertheless
}

var errNoResponse = errors.New("the key service has not responded yet")

// Open validates the file, or finds the command's program. It does not call the key service, so the
// Source has keys only if the file has no wrapped ones. The caller must close the Source.
func Open(o Options) (*Source, error) {
	if o.Wait == 0 {
		o.Wait = defaultWait
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	s := &Source{opts: o, loaded: make(chan struct{}, 1)}
	text, keys, err := s.readLocally()
	if err != nil {
		return nil, err
	}
	s.text = text
	if keys != nil {
		s.publish(keys)
	}
	return s, nil
}

// readLocally does the part of a load that needs no key service. It returns the content of the file,
// if there is one, and the keys if they are all in that file.
func (s *Source) readLocally() (text string, _ *subject.MasterKeys, err error) {
	if s.opts.File == "" {
		return "", nil, findProgram(s.opts.Command[0])
	}
	text, mode, err := readFile(s.opts.File)
	if err != nil {
		return "", nil, fmt.Errorf("cannot be read: %w", err)
	}
	parsed, err := parseText(text, s.opts.DecryptKMS != nil)
	if err != nil {
		return "", nil, fmt.Errorf("%s: %w", s.opts.File, err)
	}
	if parsed.hasPlainKey && isExposed(mode) {
		return "", nil, fmt.Errorf("%s holds a master key that others can read or change (mode %04o): run chmod 600 on it, "+
			"and replace the master key if it may have been read", s.opts.File, mode.Perm())
	}
	if len(parsed.wrapped) > 0 {
		return text, nil, nil
	}
	keys, err := parseLines(parsed.lines)
	return text, keys, err
}

// isExposed reports whether other users can read or change a file. It may be group-readable, as secret
// stores mount it. A pipe stores nothing, so its mode does not matter.
func isExposed(mode fs.FileMode) bool {
	return runtime.GOOS != "windows" && mode.IsRegular() && mode.Perm()&0o027 != 0
}

// readFile returns the content and the mode of a file or a pipe.
func readFile(name string) (string, fs.FileMode, error) {
	f, err := os.Open(name)
	if err != nil {
		return "", 0, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return "", 0, err
	}
	content, err := io.ReadAll(io.LimitReader(f, maxTextBytes+1))
	if len(content) > maxTextBytes {
		return "", 0, fmt.Errorf("%s has more than %d bytes", name, maxTextBytes)
	}
	return string(content), info.Mode(), err
}

// Keys returns the current keys, or nil if the key service has not delivered any yet.
func (s *Source) Keys() *subject.MasterKeys { return s.keys.Load() }

// Loaded returns a channel that receives a value after the keys were loaded, also by Open.
func (s *Source) Loaded() <-chan struct{} { return s.loaded }

func (s *Source) publish(keys *subject.MasterKeys) {
	s.keys.Store(keys)
	select {
	case s.loaded <- struct{}{}:
	default:
	}
}

// Start begins to call the key service, unless it has begun already or the Source has keys.
func (s *Source) Start() {
	if s.Keys() != nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pending.Load() == nil && s.Keys() == nil {
		s.startLoad()
	}
}

// Reload reads the file again, and calls the key service again in the background if the keys need
// it. It returns the errors of Open, and then changes nothing.
func (s *Source) Reload() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	text, keys, err := s.readLocally()
	if err != nil {
		return err
	}
	s.stopLoad() // or it could replace the new keys with older ones
	s.text = text
	if keys == nil {
		s.startLoad()
		return nil
	}
	s.publish(keys)
	s.pending.Store(nil)
	s.logLoaded()
	return nil
}

// Close stops calling the key service, and ends a running command. The keys stay usable.
func (s *Source) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stopLoad()
}

func (s *Source) stopLoad() {
	if l := s.pending.Load(); l != nil {
		l.cancel()
		<-l.ended
	}
}

func (s *Source) startLoad() {
	ctx, cancel := context.WithCancel(context.Background())
	l := &load{cancel: cancel, ended: make(chan struct{}), settled: make(chan struct{}),
		probeRequests: make(chan chan struct{})}
	l.failure.Store(s.explainFailedAttempt(delivery{err: errNoResponse}))
	s.pending.Store(l)
	text := s.text
	go func() {
		defer close(l.ended)
		s.retryUntilLoaded(ctx, l, text)
		if s.opts.MayProbe && l.isComplete.Load() {
			s.serveProbes(ctx, l, text)
		}
	}()
}

func (s *Source) retryUntilLoaded(ctx context.Context, l *load, text string) {
	settle := sync.OnceFunc(func() { close(l.settled) })
	defer settle()
	slow := time.AfterFunc(s.opts.Wait, settle)
	defer slow.Stop()
	for failures := 1; ; failures++ {
		d := s.fetch(ctx, text)
		if ctx.Err() != nil {
			return
		}
		if d.err == nil {
			s.publish(d.keys)
			l.failure.Store(nil)
			l.isComplete.Store(true)
			s.logLoaded()
			return
		}
		s.publishPartial(d)
		l.failure.Store(s.explainFailedAttempt(d))
		settle()
		pause := backoff.Delay(minPause, maxPause, failures, rand.Float64())
		s.opts.Logger.Warn("cannot get the master keys from the key service; retrying", "error", d.err,
			"keeps_previous_keys", s.Keys() != nil, "uses_other_lines", d.keys != nil, "retry_in", pause.Round(time.Millisecond))
		if backoff.Sleep(ctx, pause) != nil {
			return
		}
	}
}

// publishPartial adds the keys that a failed attempt has yielded to the current ones.
func (s *Source) publishPartial(d delivery) {
	if d.keys == nil {
		return
	}
	// New keys make the node read its key files and its key store again, which a retry should not.
	if keys := d.keys.AsPartial(s.Keys(), d.hasFirst); !keys.Equal(s.Keys()) {
		s.publish(keys)
	}
}

func (s *Source) explainFailedAttempt(d delivery) *failure {
	consequence := "cannot get the master key"
	switch {
	case d.hasFirst:
		consequence = "cannot get every master key, so only the others are in use"
	case d.keys != nil:
		consequence = "cannot get the first master key, so the others are in use, but nothing is wrapped or rotated"
	case s.Keys() != nil:
		consequence = "cannot reload the master keys, so the previous ones stay in use"
	}
	return &failure{fmt.Errorf("%s: %w", consequence, d.err), d.hasFirst}
}

// fetch makes one attempt to get the keys. text is the content of the file, if there is one.
func (s *Source) fetch(ctx context.Context, text string) delivery {
	ctx, cancel := dial.WithTimeoutCause(ctx, Timeout, fmt.Errorf("no response within %v", Timeout))
	defer cancel()
	origin := s.opts.File
	if origin == "" {
		output, err := runCommand(ctx, s.opts.Command)
		if err != nil {
			return delivery{err: err}
		}
		text, origin = output, "the output of "+s.opts.Command[0]
	}
	d := decryptKeys(ctx, text, s.opts.DecryptKMS)
	if d.err != nil {
		d.err = fmt.Errorf("%s: %w", origin, d.err)
	}
	return d
}

func (s *Source) logLoaded() {
	if s.opts.File == "" {
		s.opts.Logger.Info("loaded the master keys", "program", s.opts.Command[0])
		return
	}
	s.opts.Logger.Info("loaded the master keys", "file", s.opts.File)
}

// Await calls Start, and waits for a load that has only just begun. A request that closely follows
// the start or a reload therefore gets the new keys, but no request waits during an outage.
func (s *Source) Await(ctx context.Context) {
	s.Start()
	if l := s.pending.Load(); l != nil {
		select {
		case <-l.settled:
		case <-ctx.Done():
		}
	}
}

// Problem returns the reason why the last attempt or probe has not yielded every key, or nil.
func (s *Source) Problem() error {
	if f := s.lastFailure(); f != nil {
		return f.err
	}
	return nil
}

// IsFirstKeyFailing reports whether Problem concerns the first key.
func (s *Source) IsFirstKeyFailing() bool {
	f := s.lastFailure()
	return f != nil && !f.hasFirst
}

func (s *Source) lastFailure() *failure {
	l := s.pending.Load()
	if l == nil {
		return nil
	}
	select {
	case <-l.settled:
		return l.failure.Load()
	default:
		return nil
	}
}
