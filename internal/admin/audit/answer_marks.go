package audit

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
)

// A line of an answer log is settled once a step has checked it, or has skipped it for a lasting reason.
// The state records the runs of settled lines, so that a step reads only the new lines and the pending
// ones. Forgetting a run is always safe, because its lines are then checked again.

const (
	maxSettledRuns = 10_000
	markBytes      = 256 // enough for the nonce at the start of a line, or the signature at its end
)

// A logMark is the end of a run, with a hash by which a later step recognizes the same file.
type logMark struct {
	Offset int64  `json:"offset"`
	Hash   string `json:"hash"`
}

// A settledRun is the lines of a log's text from the offset start up to a mark.
type settledRun struct {
	logID string
	start int64
	end   logMark
}

func (r settledRun) length() int64 { return r.end.Offset - r.start }

// encodeRuns returns the longest runs as the state stores them. The run at the start of a log is stored
// under the log's ID, which is the only key that earlier versions look up. The others are stored
// under ID@START-END.
func encodeRuns(runs []settledRun) map[string]logMark {
	slices.SortStableFunc(runs, func(a, b settledRun) int { return cmp.Compare(b.length(), a.length()) })
	marks := make(map[string]logMark)
	for _, run := range runs[:min(len(runs), maxSettledRuns)] {
		key := run.logID
		_, isTaken := marks[key] // by a longer copy of the same log
		if run.start > 0 || isTaken {
			key = fmt.Sprintf("%s@%d-%d", run.logID, run.start, run.end.Offset)
		}
		marks[key] = run.end
	}
	return marks
}

// decodeRuns reverses encodeRuns. It returns the runs by log ID, in the order of their starts.
func decodeRuns(marks map[string]logMark) map[string][]settledRun {
	byLog := make(map[string][]settledRun)
	for key, end := range marks {
		id, bounds, _ := strings.Cut(key, "@")
		startText, _, _ := strings.Cut(bounds, "-")
		start, err := strconv.ParseInt(cmp.Or(startText, "0"), 10, 64)
		if err == nil && 0 <= start && start < end.Offset {
			byLog[id] = append(byLog[id], settledRun{id, start, end})
		}
	}
	for _, runs := range byLog {
		slices.SortFunc(runs, func(a, b settledRun) int { return cmp.Compare(a.start, b.start) })
	}
	return byLog
}

// id identifies a log by its first bytes, so its runs follow a renamed file, and do not apply to a
// replaced one.
func (l answerLog) id() string { return l.markAt(markBytes).Hash }

// markAt returns the mark of an offset in the file. It has the hash of the preceding bytes.
func (l answerLog) markAt(offset int64) logMark {
	b := make([]byte, max(0, min(offset, markBytes)))
	n, _ := l.ReadAt(b, offset-int64(len(b))) // After an error, the log is read again.
	return logMark{offset, fmt.Sprintf("%.16x", sha256.Sum256(b[:n]))}
}

// wholeRun returns the run of a log whose lines are all settled.
func (l answerLog) wholeRun() settledRun { return settledRun{l.id(), 0, l.markAt(l.size)} }

// textMarker returns a function that marks an offset in the log's text.
func (l answerLog) textMarker() (func(offset int64) logMark, error) {
	if l.encoding() == encodingPlain {
		return l.markAt, nil
	}
	// An offset in decoded text has no place in the file. The mark covers the whole file, so that it does
	// not apply to an intact copy that replaces a damaged one.
	digest := sha256.New()
	digest.Write([]byte("text")) // No mark of the file itself has this hash.
	if _, err := io.Copy(digest, l.bytesFrom(0)); err != nil {
		return nil, err
	}
	hash := fmt.Sprintf("%.16x", digest.Sum(nil))
	return func(offset int64) logMark { return logMark{offset, hash} }, nil
}

// A logScan yields the lines of a log that are not settled, and collects the runs for the next step.
type logScan struct {
	text         *logText
	whole        settledRun // taken before the scan, because the file may be truncated and reused meanwhile
	mark         func(offset int64) logMark
	maxLineBytes int
	known        []settledRun // the earlier runs that the scan has not reached yet
	settled      []settledRun // their ends have no hashes yet

	line      []byte
	lineStart int64
	isAtEnd   bool
	// problem is the first reason why a part of the log could not be read.
	problem error
}

// scan starts a scan that skips those of the known runs that belong to this file.
func (l answerLog) scan(known []settledRun, maxLineBytes int) (*logScan, error) {
	whole := l.wholeRun()
	mark, err := l.textMarker()
	if err != nil {
		return nil, err
	}
	text, err := l.openText()
	if err != nil {
		return nil, err
	}
	s := &logScan{text: text, whole: whole, mark: mark, maxLineBytes: maxLineBytes}
	for _, run := range known {
		// A plain file may have grown since it was opened, and the rest belongs to the next step.
		isBeyondEnd := text.encoding == encodingPlain && run.end.Offset > l.size
		if !isBeyondEnd && mark(run.end.Offset) == run.end {
			s.known = append(s.known, run)
		}
	}
	return s, nil
}

// next moves to the next line that is not settled, and reports whether there is one.
func (s *logScan) next() bool {
	for !s.isAtEnd {
		err := s.skipKnownRuns()
		if err != nil {
			s.fail(err)
			return false
		}
		s.lineStart = s.text.offset
		s.line, err = s.text.readLine(s.maxLineBytes)
		switch {
		case err == nil:
			return true
		case err == io.EOF:
			s.isAtEnd = true
			return s.text.offset > s.lineStart
		case err == errLineTooLong:
			// The line could be a padded lie, so it is never settled. The lines after it are intact.
			s.fail(err)
		default:
			s.fail(err)
			return false
		}
	}
	return false
}

func (s *logScan) fail(err error) {
	if s.problem == nil {
		s.problem = fmt.Errorf("at offset %d: %w", s.lineStart, err)
	}
}

func (s *logScan) skipKnownRuns() error {
	for len(s.known) > 0 && s.known[0].start <= s.text.offset {
		start, end := s.text.offset, s.known[0].end.Offset
		s.known = s.known[1:]
		if end <= start {
			continue
		}
		s.addSettled(start, end)
		if err := s.text.skipTo(end); err != nil {
			return err
		}
	}
	return nil
}

// settle records that no later step needs to read the current line. It ignores a last line without a
// newline, which a client may still be writing.
func (s *logScan) settle() {
	if s.isAtEnd && s.text.encoding == encodingPlain {
		return
	}
	s.addSettled(s.lineStart, s.text.offset)
}

func (s *logScan) addSettled(start, end int64) {
	if last := len(s.settled) - 1; last >= 0 && s.settled[last].end.Offset == start {
		s.settled[last].end.Offset = end
		return
	}
	s.settled = append(s.settled, settledRun{start: start, end: logMark{Offset: end}})
}

// runs returns all settled runs, once next has returned false.
func (s *logScan) runs() []settledRun {
	isOneRun := len(s.settled) == 1 && s.settled[0].start == 0 && s.settled[0].end.Offset == s.text.offset
	if isOneRun && s.problem == nil {
		return []settledRun{s.whole} // The next step then need not decode the file.
	}
	for i, run := range s.settled {
		s.settled[i] = settledRun{s.whole.logID, run.start, s.mark(run.end.Offset)}
	}
	return s.settled
}
