package client

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"net/http"
	"strconv"

	"github.com/scribe-ledger/scribe/internal/base/jsonfilter"
)

// An unreadableTimes counts, for one iteration over a list or a watch, the values whose time a date
// comparison could not read.
type unreadableTimes struct {
	hint func(text string) // may be nil
	// isEndless indicates a watch, whose caller cannot wait for the total. The count is then also
	// reported whenever it has doubled, which does not flood a log.
	isEndless bool

	count, reported uint64
	nextSeq         uint64 // a node's events about earlier seqs are repetitions
}

func (u *unreadableTimes) add(n uint64) {
	u.count += n
	if u.isEndless && u.count >= 2*u.reported {
		u.report()
	}
}

// report warns of the count, if it has grown since the last warning.
func (u *unreadableTimes) report() {
	if u.count == u.reported {
		return
	}
	u.reported = u.count
	text := jsonfilter.DescribeUnreadableTimes(u.count)
	if u.hint != nil {
		u.hint(text)
	} else {
		slog.Warn(text)
	}
}

// addPage adds the count of a page that a node has filtered.
func (u *unreadableTimes) addPage(h http.Header) {
	if text := h.Get("X-Scribe-Unreadable-Times"); text != "" {
		n, _ := strconv.ParseUint(text, 10, 63)
		u.add(n)
	}
}

// isUnreadableEvent reports whether a line of a watch lists values with unreadable times.
func isUnreadableEvent(line []byte) bool {
	return bytes.HasPrefix(line, []byte(`{"unreadable_times":`))
}

// addEvent adds the values on such a line. A watch that resumes can get them a second time.
func (u *unreadableTimes) addEvent(line []byte) error {
	var event struct {
		Seqs []uint64 `json:"seqs"`
	}
	if err := json.Unmarshal(line, &event); err != nil {
		return &ProtocolError{Path: watchPath, Problem: err.Error()}
	}
	var added uint64
	for _, seq := range event.Seqs {
		if seq >= u.nextSeq {
			u.nextSeq = seq + 1
			added++
		}
	}
	u.add(added)
	return nil
}
