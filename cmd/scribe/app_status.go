package main

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"strings"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

// statusInterval is the time between updates of the status line.
const statusInterval = time.Second

// A statusLine shows on the terminal that a silent command is still running:
//
//	scribe tenant close: erased 500 subjects (4s)
//
// Every command gets one without asking. The command's standard streams pass through the line, which
// gives way to output, prompts and progress bars. It is safe for concurrent use.
type statusLine struct {
	mu        sync.Mutex
	terminal  io.Writer
	describe  func(context.Context) string // may be nil
	width     int                          // of the line on the terminal; 0 if there is none
	fileBytes uint64                       // written to a standard output that is a file

	hasOutput bool // the command has written to the terminal since the last update
	isMidLine bool // a prompt, a progress bar or other output occupies the cursor's line
	isReading bool // the command awaits input
	hasEnded  bool
}

// attach routes the streams of env and out through the line.
func (s *statusLine) attach(env *environment, out *printer) {
	isTerminal := env.isTerminal
	s.terminal = env.stderr
	env.stdin = &statusReader{line: s, from: env.stdin, isTerminal: isTerminal(env.stdin)}
	env.stderr = &statusWriter{line: s, to: env.stderr, isTerminal: true}
	env.isTerminal = func(stream any) bool {
		switch stream := stream.(type) {
		case *statusReader:
			return stream.isTerminal
		case *statusWriter:
			return stream.isTerminal
		}
		return isTerminal(stream)
	}
	out.stdout = &statusWriter{line: s, to: out.stdout, isTerminal: isTerminal(out.stdout), isPipe: isPipe(out.stdout)}
	out.stderr = env.stderr
	out.isTerminal = env.isTerminal
}

// isPipe reports whether w may lead to another program.
func isPipe(w io.Writer) bool {
	file, ok := w.(fs.File)
	if !ok {
		return true
	}
	info, err := file.Stat()
	return err != nil || info.Mode()&(fs.ModeNamedPipe|fs.ModeSocket) != 0
}

// run updates the line at each tick, until ctx is done.
func (s *statusLine) run(ctx context.Context, command string, ticks <-chan time.Time) {
	began := time.Now()
	for {
		select {
		case <-ctx.Done():
			s.end()
			return
		case now := <-ticks:
			s.draw(fmt.Sprintf("%s: %s (%v)", command, s.describeProgress(ctx), now.Sub(began).Round(time.Second)))
		}
	}
}

// describeWith makes the line show the results of describe, which returns "" if it has no count. The
// line calls it on its own goroutine, and only on a terminal.
func (s *statusLine) describeWith(describe func(context.Context) string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.describe = describe
}

func (s *statusLine) describeProgress(ctx context.Context) string {
	s.mu.Lock()
	describe, fileBytes := s.describe, s.fileBytes
	s.mu.Unlock()
	if describe != nil {
		ctx, cancel := context.WithTimeout(ctx, statusInterval)
		defer cancel()
		if text := describe(ctx); text != "" {
			return text
		}
	}
	if fileBytes > 0 {
		return "wrote " + humanize.Size(fileBytes)
	}
	return "running"
}

func (s *statusLine) draw(text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	isTerminalInUse := s.hasOutput || s.isMidLine || s.isReading
	s.hasOutput = false
	if isTerminalInUse || s.hasEnded {
		return
	}
	s.width = max(s.width, len(text))
	fmt.Fprintf(s.terminal, "\r%-*s", s.width, text)
}

// erase removes the line until the next update. The caller must hold mu.
func (s *statusLine) erase() {
	if s.width > 0 {
		fmt.Fprintf(s.terminal, "\r%s\r", strings.Repeat(" ", s.width))
		s.width = 0
	}
}

// end removes the line permanently. A command calls it before it waits for events without a limit.
func (s *statusLine) end() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.erase()
	s.hasEnded = true
}

// A statusWriter is an output stream that keeps the status line out of its way.
type statusWriter struct {
	line               *statusLine
	to                 io.Writer
	isTerminal, isPipe bool
}

func (w *statusWriter) Write(p []byte) (int, error) {
	s := w.line
	switch {
	case len(p) == 0:
		// The cursor stays where it is.
	case w.isTerminal:
		s.mu.Lock()
		defer s.mu.Unlock()
		s.erase()
		s.hasOutput = true
		last := p[len(p)-1]
		s.isMidLine = last != '\n' && last != '\r'
	case w.isPipe:
		// From now on, the next program may write to the same terminal at any time.
		s.end()
	default:
		s.mu.Lock()
		s.fileBytes += uint64(len(p))
		s.mu.Unlock()
	}
	return w.to.Write(p)
}

// A statusReader is an input stream that hides the status line while a read waits. The user may be
// typing, also at a prompt of the previous program in a pipeline.
type statusReader struct {
	line       *statusLine
	from       io.Reader
	isTerminal bool
}

func (r *statusReader) Read(p []byte) (int, error) {
	s := r.line
	s.mu.Lock()
	if r.isTerminal {
		s.erase()
	}
	s.isReading = true
	s.mu.Unlock()

	n, err := r.from.Read(p)

	s.mu.Lock()
	defer s.mu.Unlock()
	s.isReading = false
	if r.isTerminal {
		s.isMidLine = false // the terminal has echoed the newline
	}
	return n, err
}
