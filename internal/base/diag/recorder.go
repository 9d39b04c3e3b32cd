package diag

import (
	"bytes"
	"context"
	"errors"
	"runtime/pprof"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

const (
	// MaxLogBytes is the maximum total size of the retained log lines.
	MaxLogBytes = 1 << 20
	// MaxCPUSeconds is the maximum duration of a CPU profile.
	MaxCPUSeconds = 30

	maxLineBytes = 8 << 10
	maxSecrets   = 64
)

// Errors returned by Part.
var (
	ErrNoPart = errors.New("the parts are log, config, goroutines, heap and cpu")
	ErrBusy   = errors.New("another profile is in progress; try again when it is done")
)

// Recorder holds a node's recent log lines and settings, and takes profiles.
type Recorder struct {
	profiling sync.Mutex // held while a profile is taken
	dropped   prometheus.Counter

	mu       sync.Mutex // guards the fields below
	lines    []string   // oldest first
	size     int        // total bytes in lines
	settings string
	secrets  []string // newest first
	scrubber Scrubber
}

// NewRecorder returns an empty Recorder.
func NewRecorder() *Recorder {
	return &Recorder{scrubber: NewScrubber(nil), dropped: prometheus.NewCounter(prometheus.CounterOpts{
		Name: "scribe_debug_log_dropped_lines_total", Help: "Log lines dropped from the buffer for scribe debug to make space for newer ones."})}
}

// Metric returns the counter of dropped lines. The caller must register it.
func (r *Recorder) Metric() prometheus.Collector { return r.dropped }

// Configure replaces the recorded settings and calls AddSecrets.
func (r *Recorder) Configure(settings string, secrets []string) {
	r.AddSecrets(secrets)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.settings = settings
}

// AddSecrets adds secrets to scrub. Earlier secrets are kept because they may still be valid.
func (r *Recorder) AddSecrets(secrets []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	older := slices.DeleteFunc(r.secrets, func(s string) bool { return slices.Contains(secrets, s) })
	r.secrets = slices.Concat(secrets, older[:min(len(older), maxSecrets)])
	r.scrubber = NewScrubber(r.secrets)
}

// Write stores one log line, dropping the oldest lines if necessary. It never fails.
func (r *Recorder) Write(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	line := r.scrubber.Scrub(string(p)) // before truncating, which could split a secret
	if len(line) > maxLineBytes {
		line = line[:maxLineBytes] + "…\n"
	}
	r.lines, r.size = append(r.lines, line), r.size+len(line)
	for r.size > MaxLogBytes {
		r.size -= len(r.lines[0])
		r.lines[0] = ""
		r.lines = r.lines[1:]
		r.dropped.Inc()
	}
	return len(p), nil
}

// Part returns the named part of the diagnostics and its media type. The "cpu" part blocks for the
// duration cpu or until ctx is done.
func (r *Recorder) Part(ctx context.Context, name string, cpu time.Duration) (body []byte, mediaType string, err error) {
	const text, binary = "text/plain; charset=utf-8", "application/octet-stream"
	switch name {
	case "log", "config":
		r.mu.Lock()
		defer r.mu.Unlock()
		if name == "config" {
			return []byte(r.scrubber.Scrub(r.settings)), text, nil
		}
		return []byte(strings.Join(r.lines, "")), text, nil
	case "goroutines":
		// debug=2 would print call arguments, which may contain key bytes.
		body, err = r.takeProfile(func(b *bytes.Buffer) error { return pprof.Lookup("goroutine").WriteTo(b, 1) })
		return body, text, err
	case "heap":
		body, err = r.takeProfile(func(b *bytes.Buffer) error { return pprof.WriteHeapProfile(b) })
		return body, binary, err
	case "cpu":
		body, err = r.takeProfile(func(b *bytes.Buffer) error { return profileCPU(ctx, b, cpu) })
		return body, binary, err
	}
	return nil, "", ErrNoPart
}

func (r *Recorder) takeProfile(take func(*bytes.Buffer) error) ([]byte, error) {
	if !r.profiling.TryLock() {
		return nil, ErrBusy
	}
	defer r.profiling.Unlock()
	var b bytes.Buffer
	err := take(&b)
	return b.Bytes(), err
}

func profileCPU(ctx context.Context, b *bytes.Buffer, d time.Duration) error {
	if pprof.StartCPUProfile(b) != nil {
		return ErrBusy // the only way it can fail
	}
	defer pprof.StopCPUProfile()
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	<-ctx.Done()
	return nil
}
