package client

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"net/http"
	"strconv"

	"github.com/scribe-ledger/scribe/internal/storage/jsonfilter"
)

// An unreadableValues counts, for one iteration over a list or a watch, the values whose time or path
// the filter could not read.
type unreadableValues struct {
	hint func(text string) // may be nil
	// isEndless indicates a watch, whose caller cannot wait for the total. The count is then also
	// reported whenever it has doubled, which does not flood a log.
	isEndless bool

	count, reported [jsonfilter.NumCauses]uint64
	nextSeq         [jsonfilter.NumCauses]uint64 // a node's events about earlier seqs are repetitions
}

func (u *unreadableValues) add(cause jsonfilter.Cause, n uint64) {
	u.count[cause] += n
	if u.isEndless && u.count[cause] >= 2*u.reported[cause] {
		u.reportCause(cause)
	}
}

// report warns of each count that has grown since its last warning.
func (u *unreadableValues) report() {
	for cause := range jsonfilter.NumCauses {
		u.reportCause(cause)
	}
}

func (u *unreadableValues) reportCause(cause jsonfilter.Cause) {
	switch text := u.takeWarning(cause); {
	case text == "":
	case u.hint != nil:
		u.hint(text)
	default:
		slog.Warn(text)
	}
}

// takeWarnings returns the warnings that report would issue, and leaves them to the caller.
func (u *unreadableValues) takeWarnings() (texts []string) {
	for cause := range jsonfilter.NumCauses {
		if text := u.takeWarning(cause); text != "" {
			texts = append(texts, text)
		}
	}
	return texts
}

// takeWarning returns the warning about a count, or "" if that has not grown since its last warning.
func (u *unreadableValues) takeWarning(cause jsonfilter.Cause) string {
	if u.count[cause] == u.reported[cause] {
		return ""
	}
	u.reported[cause] = u.count[cause]
	return cause.Describe(u.count[cause])
}

// addPage adds the counts of a page that a node has filtered.
func (u *unreadableValues) addPage(h http.Header) {
	for cause := range jsonfilter.NumCauses {
		if text := h.Get(cause.Header()); text != "" {
			n, _ := strconv.ParseUint(text, 10, 63)
			u.add(cause, n)
		}
	}
}

// causeOfEvent returns the cause of the unreadable values on a line of a watch. ok is false for any
// other line.
func causeOfEvent(line []byte) (_ jsonfilter.Cause, ok bool) {
	name := bytes.TrimPrefix(line, []byte(`{"`))
	for cause := range jsonfilter.NumCauses {
		if bytes.HasPrefix(name, []byte(cause.Parameter())) {
			return cause, true
		}
	}
	return 0, false
}

// addEvent adds the values on such a line. A watch that resumes can get them a second time.
func (u *unreadableValues) addEvent(cause jsonfilter.Cause, line []byte) error {
	var event struct {
		Seqs []uint64 `json:"seqs"`
	}
	if err := json.Unmarshal(line, &event); err != nil {
		return &ProtocolError{Path: watchPath, Problem: err.Error()}
	}
	var added uint64
	for _, seq := range event.Seqs {
		if seq >= u.nextSeq[cause] {
			u.nextSeq[cause] = seq + 1
			added++
		}
	}
	u.add(cause, added)
	return nil
}
