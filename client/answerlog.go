package client

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/base/userfile"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
)

// minQuietSample is the smallest Options.AnswerSample that gets no warning while the log is empty.
const minQuietSample = 0.001

// An answerLog appends signed answers to a file. An audit of an empty log finds nothing, so the log warns
// once if it is likely to stay empty. It is safe for concurrent use, and its methods do nothing if it is nil.
type answerLog struct {
	file   string
	sample float64
	warn   func(string)

	hasKept, hasSkipped, hasWarned atomic.Bool
}

// KeepAnswers replaces Options.AnswerLog. It warns if the client has added nothing to the previous log.
func (c *Client) KeepAnswers(file string) error {
	if current := c.answers.log.Load(); current != nil && current.file == file {
		return current.append(nil)
	}
	var next *answerLog
	if file != "" {
		next = &answerLog{file: file, sample: cmp.Or(c.opts.AnswerSample, 1), warn: c.warn}
		// A write must not be the first call to find that the file is unusable.
		if err := next.append(nil); err != nil {
			return err
		}
	}
	c.answers.log.Swap(next).finish(c.verifiesReads())
	return nil
}

// keep appends an accepted answer, if it is in the sample.
func (l *answerLog) keep(s *stateproof.Statement, signatures string) error {
	if l == nil {
		return nil
	}
	if rand.Float64() >= l.sample { // The generator is cryptographic.
		l.hasSkipped.Store(true)
		if l.sample < minQuietSample {
			l.warnIfEmpty(reasonSample)
		}
		return nil
	}
	l.hasKept.Store(true)
	return l.append(s.KeptLine(signatures))
}

// append opens the file for each line, so that it can be rotated and shared.
func (l *answerLog) append(line []byte) error {
	f, err := userfile.OpenForAppend(l.file)
	if err != nil {
		return fmt.Errorf("client: cannot keep signed answers: %w", err)
	}
	_, err = f.Write(line)
	if err := errors.Join(err, f.Close()); err != nil {
		return fmt.Errorf("client: cannot keep signed answers: %w", err)
	}
	return nil
}

// Why a log stays empty.
const (
	reasonUnverified = "only a client that verifies gets signed answers; set Options.Verifiers"
	reasonUnlimited  = "without an access key that has prefixes, reads get full proofs, which need no audit; set Options.SignedAnswers to get signed answers instead"
	reasonSample     = "the sample has included no answer; raise Options.AnswerSample"
	reasonUnused     = "no result rested on a signed answer"
)

// finish warns if the log has stayed empty.
func (l *answerLog) finish(verifies bool) {
	switch {
	case l == nil:
	case !verifies:
		l.warnIfEmpty(reasonUnverified)
	case l.hasSkipped.Load():
		l.warnIfEmpty(reasonSample)
	default:
		l.warnIfEmpty(reasonUnused)
	}
}

func (l *answerLog) warnIfEmpty(reason string) {
	if l == nil || l.hasKept.Load() || l.hasWarned.Swap(true) {
		return
	}
	l.warn("Options.AnswerLog has kept nothing: " + reason)
}
