package client

import (
	"bytes"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"time"
)

// These limit the operations that wait for a Writer's buffer.
const (
	maxWaitingOps   = 8 * writerOps
	maxWaitingBytes = 8 * writerBytes
)

// These limit the waits for a full queue, because the flush may be waiting for the caller's logger.
const (
	// maxLoggerWait is how long a logging library waits before its records are rejected.
	maxLoggerWait = 5 * time.Second
	// reserveInterval is how long any other caller waits before each operation that uses the reserve.
	reserveInterval = 100 * time.Millisecond
)

// A writeQueue holds the operations that arrive while a Writer's buffer is full or in flight. It is
// not safe for concurrent use.
type writeQueue struct {
	ops   []BatchOp
	bytes int

	progress  chan struct{} // closed when operations leave; nil unless a caller waits for that
	isStalled bool          // a logging library has waited for progress in vain
}

func (q *writeQueue) isFull() bool {
	return len(q.ops) >= maxWaitingOps || q.bytes >= maxWaitingBytes
}

// hasReserveFor reports whether a full queue stays within twice its limits with op.
func (q *writeQueue) hasReserveFor(op *BatchOp) bool {
	return len(q.ops) < 2*maxWaitingOps && q.bytes+len(op.Value) <= 2*maxWaitingBytes
}

func (q *writeQueue) push(op BatchOp) {
	op.Value = bytes.Clone(op.Value)
	q.ops = append(q.ops, op)
	q.bytes += len(op.Value)
}

// nextProgress returns a channel that is closed when operations next leave the queue.
func (q *writeQueue) nextProgress() <-chan struct{} {
	if q.progress == nil {
		q.progress = make(chan struct{})
	}
	return q.progress
}

// signalProgress wakes the callers that wait for space.
func (q *writeQueue) signalProgress() {
	q.isStalled = false
	if q.progress != nil {
		close(q.progress)
		q.progress = nil
	}
}

// moveTo moves the first operations to b, as many as can be sent together with those of b.
func (q *writeQueue) moveTo(b *writeBuffer) error {
	for len(q.ops) > 0 && (len(b.keys) == 0 || b.canAdd(&q.ops[0])) {
		op := q.ops[0]
		q.ops[0] = BatchOp{}
		q.ops = q.ops[1:]
		q.bytes -= len(op.Value)
		q.signalProgress()

		if err := b.add(&op); err != nil {
			return err
		}
	}
	return nil
}

// A writerCaller describes the functions that have called a Writer.
type writerCaller struct {
	// isLogger indicates a known logging library, which holds a mutex that the callback may need.
	isLogger bool
	// isRequest indicates a function that takes part in a Writer's request, such as a transport.
	isRequest bool
	// isCallback indicates the callback of a Writer.
	isCallback bool
}

// These are the functions on the stack of a Writer's request and of its callback.
var (
	senderName   = reflect.TypeFor[Writer]().PkgPath() + ".(*writeBuffer).sendAll"
	reporterName = reflect.TypeFor[Writer]().PkgPath() + ".(*Writer).report"
)

// loggerPrefixes begin the function names of the logging libraries that write under a mutex.
var loggerPrefixes = []string{
	"log.", "log/slog.", "go.uber.org/zap", "github.com/sirupsen/logrus", "github.com/rs/zerolog",
	"github.com/hashicorp/go-hclog", "github.com/go-kit/log", "k8s.io/klog",
}

func isLoggerFunction(name string) bool {
	return slices.ContainsFunc(loggerPrefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// inspectCaller examines the stack, because neither an io.Writer nor Options.Credentials passes
// on a context.
func inspectCaller() (caller writerCaller) {
	var stack [256]uintptr
	frames := runtime.CallersFrames(stack[:runtime.Callers(2, stack[:])])
	for hasMore := true; hasMore; {
		var frame runtime.Frame
		frame, hasMore = frames.Next()
		switch name := frame.Function; {
		case isLoggerFunction(name):
			caller.isLogger = true
		case name == senderName:
			caller.isRequest = true
		case name == reporterName:
			caller.isCallback = true
		}
	}
	return caller
}
