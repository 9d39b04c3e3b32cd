package recovery

import (
	"cmp"
	"io"
	"slices"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/wal"
)

// maxReadsBytes limits the encoded size of TailReads, which is part of the header.
const maxReadsBytes = maxHeaderBytes * 3 / 4

// TailReads lists what the transactions of a tail have read. Entries do not record their checks, so
// the list comes from the Raft log, and is incomplete if the log has been truncated.
type TailReads struct {
	From         uint64        `json:"from"` // the seq from which the list is complete
	Transactions []Transaction `json:"transactions,omitempty"`
}

// A Transaction is a write with checks. It may have failed.
type Transaction struct {
	Time  int64  `json:"time"` // of its entries, in microseconds since the epoch
	Key   []byte `json:"key"`  // of its first entry
	Spans []Span `json:"spans"`
}

// A Span is the target of a check: the key Start, or the range from Start to End.
type Span struct {
	Start   []byte `json:"start,omitempty"`
	End     []byte `json:"end,omitempty"` // exclusive; empty if the range is unbounded
	IsRange bool   `json:"range,omitempty"`
}

// maxBytes returns an upper bound on the encoded size of t.
func (t *Transaction) maxBytes() int {
	n := 56 + len(t.Key)*4/3
	for _, s := range t.Spans {
		n += 44 + (len(s.Start)+len(s.End))*4/3
	}
	return n
}

// A readCollector extracts the newest transactions that fit in a header from the commands of a log.
type readCollector struct {
	since int64 // earlier transactions precede the tail

	transactions []Transaction
	bytes        int
	stamps       []int64 // the distinct timestamps of the commands, ascending
	unknownUntil int64   // transactions at or before this time may be missing
}

// add handles the next command. isWhole indicates that the log has not been truncated.
func (r *readCollector) add(data []byte, isWhole bool) {
	c, err := command.Decode(data)
	if err != nil {
		return // it appends nothing
	}
	if len(r.stamps) == 0 && !isWhole {
		r.unknownUntil = c.Time // commands that are proposed together share a timestamp
	}
	if len(r.stamps) == 0 || c.Time > r.stamps[len(r.stamps)-1] {
		r.stamps = append(r.stamps, c.Time)
	}
	switch newest := r.stamps[len(r.stamps)-1]; {
	case len(c.Write.Checks) == 0 || len(c.Write.Ops) == 0:
	case c.Time < newest: // its entries may have a later time than the command
		r.unknownUntil = newest
	case c.Time >= r.since:
		t := Transaction{Time: c.Time, Key: slices.Clone(c.Write.Ops[0].Key)}
		for _, check := range c.Write.Checks {
			t.Spans = append(t.Spans, Span{slices.Clone(check.Key), slices.Clone(check.End), check.IsRange})
		}
		r.transactions, r.bytes = append(r.transactions, t), r.bytes+t.maxBytes()
		for ; r.bytes > maxReadsBytes; r.transactions = r.transactions[1:] {
			r.bytes, r.unknownUntil = r.bytes-r.transactions[0].maxBytes(), max(r.unknownUntil, r.transactions[0].Time)
		}
	}
}

// collectReads returns the reads of the tail that starts at from, which must not be empty.
func (h history) collectReads(from uint64) (_ *TailReads, err error) {
	var r readCollector
	if r.since, err = h.timeAt(from); err != nil {
		return nil, err
	}
	live, ordinal := new(liveRecords), -1
	if live.owner, err = h.Identity.LogOwner(); err != nil {
		return nil, err
	}
	if _, err := live.readLog(h.fs, h.dir); err != nil {
		return nil, err
	}
	if err := live.visitEntries(h.fs, h.dir, func(e *wal.Record) error {
		ordinal++
		if live.isLive(e.Index, ordinal) && e.Kind == raft.EntryNormal {
			r.add(e.Data, live.first == 1)
		}
		return nil
	}); err != nil {
		return nil, err
	}
	if len(r.stamps) == 0 || live.first+uint64(len(live.records)) <= h.Last {
		return &TailReads{From: h.Entries}, nil
	}
	for until := r.unknownUntil; ; {
		if until >= r.since {
			if from, err = h.ledger.SeqAtTime(until); err != nil {
				return nil, err
			}
		}
		if from >= h.Entries {
			return &TailReads{From: h.Entries}, nil
		}
		if until, err = h.timeAt(from); err != nil {
			return nil, err
		}
		// If the clock went back, entries have the time of a command that precedes the log.
		if _, isStamp := slices.BinarySearch(r.stamps, until); isStamp {
			return &TailReads{From: from, Transactions: r.transactions}, nil
		}
	}
}

// timeAt returns the timestamp of an existing entry.
func (h history) timeAt(seq uint64) (int64, error) {
	it, err := h.ledger.Entries(ledger.EntriesOptions{From: seq, End: seq + 1, KeysOnly: true})
	if err != nil {
		return 0, err
	}
	defer it.Close()
	if !it.Next() {
		return 0, cmp.Or(it.Err(), io.ErrUnexpectedEOF)
	}
	return it.Entry().Record.Time, nil
}
