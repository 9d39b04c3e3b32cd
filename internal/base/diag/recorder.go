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
	// MaxLogBytes bounds the log lines that are kept.
	MaxLogBytes = 1 << 20
	// MaxCPUSeconds bounds the length of a CPU profile.
	MaxCPUSeconds = 30

	maxLineBytes = 8 << 10
	maxSecrets   = 64
)

// The refusals of Part.
var (
	ErrNoPart = errors.New("the parts are log, config, goroutines, heap and cpu")
	ErrBusy   = errors.New("another profile is being taken; ask again when it is done")
)

// Recorder keeps what a node tells about itself.
type Recorder struct {
	profiling sync.Mutex // held while a profile is taken
	dropped   prometheus.Counter

	mu       sync.Mutex // guards what is below
	lines    []string   // the oldest first
	size     int        // of lines, in bytes
	settings string
	secrets  []string // the newest first
	scrubber Scrubber
}

// NewRecorder returns one without lines and settings.
func NewRecorder() *Recorder {
	return &Recorder{scrubber: NewScrubber(nil), dropped: prometheus.NewCounter(prometheus.CounterOpts{
		Name: "scribe_debug_log_dropped_lines_total", Help: "Log lines that scribe debug no longer gets, because newer ones took their place."})}
}

// Metric counts the lines that were dropped. The caller registers it.
func (r *Recorder) Metric() prometheus.Collector { return r.dropped }

// Configure sets the settings in effect, and adds to the secrets: one that was replaced may still be valid.
func (r *Recorder) Configure(settings string, secrets []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	older := slices.DeleteFunc(r.secrets, func(s string) bool { return slices.Contains(secrets, s) })
	r.secrets = slices.Concat(secrets, older[:min(len(older), maxSecrets)])
	r.settings, r.scrubber = settings, NewScrubber(r.secrets)
}

// Write keeps one log line, in place of the oldest ones. It never fails.
func (r *Recorder) Write(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	line := r.scrubber.Scrub(string(p)) // before the cut, which could leave half a secret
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

// Part returns one part and its media type. The part cpu takes the time cpu, or until ctx ends.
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
		// Form 2 would print the arguments of each call, which may be the bytes of a key.
		body, err = r.profile(func(b *bytes.Buffer) error { return pprof.Lookup("goroutine").WriteTo(b, 1) })
		return body, text, err
	case "heap":
		body, err = r.profile(func(b *bytes.Buffer) error { return pprof.WriteHeapProfile(b) })
		return body, binary, err
	case "cpu":
		body, err = r.profile(func(b *bytes.Buffer) error { return profileCPU(ctx, b, cpu) })
		return body, binary, err
	}
	return nil, "", ErrNoPart
}

func (r *Recorder) profile(take func(*bytes.Buffer) error) ([]byte, error) {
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
		return ErrBusy // its only failure
	}
	defer pprof.StopCPUProfile()
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	<-ctx.Done()
	return nil
}
