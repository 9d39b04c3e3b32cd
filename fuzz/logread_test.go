package fuzz

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"

	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

func logName(id uint64) string { return fmt.Sprintf("%016x.log", id) }

// A logState is the content of a log: its entries and its hard state.
type logState struct {
	first   uint64
	entries []raft.Entry
	hard    raft.HardState
}

func (s logState) equal(o logState) bool {
	return s.hard == o.hard && s.first+uint64(len(s.entries)) == o.first+uint64(len(o.entries)) &&
		slices.EqualFunc(s.entries, o.entries, sameEntry)
}

func (s logState) String() string {
	text := fmt.Sprintf("from %d, %+v:", s.first, s.hard)
	for _, e := range s.entries {
		text += fmt.Sprintf(" %d/%d/%d/%d bytes", e.Index, e.Term, e.Kind, len(e.Data))
	}
	return text
}

// ordered reports whether terms never decrease up to the hard state's term, and all committed
// entries exist.
func (s logState) ordered() bool {
	last := uint64(0)
	for _, e := range s.entries {
		if e.Term < last {
			return false
		}
		last = e.Term
	}
	return last <= s.hard.Term && s.hard.Commit < s.first+uint64(len(s.entries))
}

func sameEntry(a, b raft.Entry) bool {
	return a.Index == b.Index && a.Term == b.Term && a.Kind == b.Kind && bytes.Equal(a.Data, b.Data)
}

// used returns the log files by name, starting at the one that the origin file names. If two have
// the same name, the later one is on disk.
func used(files []image) []image {
	origin, files := files[len(files)-1].data, files[:len(files)-1]
	first := u64(origin[16:])
	if len(origin) > 512 {
		first = max(first, u64(origin[512+16:]))
	}
	byName := map[string]image{}
	for _, f := range files {
		if f.name >= logName(first) {
			byName[f.name] = f
		}
	}
	var out []image
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		out = append(out, byName[name])
	}
	return out
}

// replay returns the state of a log after each batch, assuming that the checksums are valid.
func replay(files []image) (states []logState) {
	now := logState{first: 1}
	states = append(states, now)
	for i, f := range files {
		b := f.data
		end := int(min(uint64(len(b)), u64(b[24:])))
		if i+1 < len(files) {
			end = int(min(uint64(end), u64(files[i+1].data[48:])))
		}
		hard := raft.HardState{Term: u64(b[72:]), Vote: u64(b[80:]), Commit: u64(b[88:])}
		if restart := b[12]&1 != 0; i == 0 || restart {
			now = logState{first: u64(b[32:])}
		}
		now.hard = hard
		var batch []raft.Entry
		for at := logHeader; at+recordHead <= end && u32(b[at:]) > 0; {
			n := int(u32(b[at:]))
			if at+recordHead+(n+7)&^7 > end {
				break
			}
			body := b[at+recordHead:][:n]
			switch b[at+4] {
			case entryRecord:
				if n >= 16 {
					batch = append(batch, raft.Entry{Index: u64(body), Term: u64(body[8:]), Kind: raft.EntryKind(b[at+5]), Data: body[16:]})
				}
			case hardRecord:
				if n == 24 {
					hard = raft.HardState{Term: u64(body), Vote: u64(body[8:]), Commit: u64(body[16:])}
				}
			case markerRecord:
				now.hard = hard
				for _, e := range batch {
					if e.Index < now.first {
						now.first, now.entries = e.Index, nil
					}
					keep := min(e.Index-now.first, uint64(len(now.entries)))
					now.entries = append(now.entries[:keep:keep], e)
				}
				batch = nil
				states = append(states, now)
			}
			at += recordHead + (n+7)&^7
		}
	}
	return states
}

// readLog reads everything from an open log in every way.
func (tr *trial) readLog(l *wal.Log) logState {
	s := logState{first: l.FirstIndex(), hard: l.HardState()}
	last := l.LastIndex()
	all, err := l.Entries(s.first, last+1, 1<<40)
	if err != nil || uint64(len(all)) != last+1-s.first {
		tr.fail("entries %d to %d: %d, %v", s.first, last, len(all), err)
	}
	var members []raft.Entry
	for i, e := range all {
		one, err := l.Entries(e.Index, e.Index+1, 0)
		term, terr := l.Term(e.Index)
		if err != nil || len(one) != 1 || !sameEntry(one[0], e) || terr != nil || term != e.Term || e.Index != s.first+uint64(i) {
			tr.fail("entry %d alone: %v, %v; term %d, %v; among all it is %v", s.first+uint64(i), one, err, term, terr, e)
		}
		if e.Kind == raft.EntryMembers {
			members = append(members, e)
		}
	}
	if got, err := l.MembersEntries(); err != nil || !slices.EqualFunc(got, members, sameEntry) {
		tr.fail("members: %d entries of %d, %v", len(got), len(members), err)
	}
	s.entries = all
	return s
}

// validLog is the log that programs edit.
var validLog = sync.OnceValue(func() vfs.FS {
	fs, err := writeLog()
	if err != nil {
		panic(err)
	}
	return fs
})

// tryLog runs a program on a valid log, and opens the result as a starting node does.
func tryLog(t testing.TB, code []byte) {
	subject, err := takeLogApart(validLog())
	if err != nil {
		t.Fatal(err)
	}
	written := subject.join()
	tr := &trial{t: t, done: run(subject, program(code))}
	fs, size := vfs.NewMem(), 0
	if err := fs.MkdirAll(logDir); err != nil {
		t.Fatal(err)
	}
	for _, f := range tr.done.files {
		if err := vfs.WriteFileAtomic(fs, logDir, f.name, f.data); err != nil {
			t.Fatal(err)
		}
		size += len(f.data)
	}
	report, err := wal.Inspect(wal.InspectOptions{FS: fs, Dir: logDir, Owner: &logOwner})
	if err != nil {
		tr.fail("Inspect: %v", err)
	}
	var l *wal.Log
	tr.bounded("Open", size, func() {
		l, err = wal.Open(wal.Options{FS: fs, Dir: logDir, Owner: logOwner, FileBytes: logFileBytes, SpareFiles: -1})
	})
	if err != nil {
		if !errors.As(err, new(*wal.OwnerError)) {
			tr.checkRejection("Open", err)
		}
		if len(report.Faults) == 0 {
			tr.fail("Open rejects the log, but Inspect finds no fault: %v", err)
		}
		return
	}
	defer l.Close()
	got := tr.readLog(l)
	if !got.ordered() { // No writer produces this, so Open leaves it to Inspect.
		if len(report.Faults) == 0 {
			tr.fail("Inspect takes terms for ordered that are not: %v", got)
		}
		return
	}
	if len(report.Faults) > 0 || report.First != got.first || report.Last != l.LastIndex() || report.Hard != got.hard {
		tr.fail("Open accepts the log with entries %d to %d, %v; Inspect reports %+v", got.first, l.LastIndex(), got.hard, report)
	}
	if !tr.done.corrupted {
		if states := replay(used(tr.done.files)); !got.equal(states[len(states)-1]) {
			tr.fail("the log is %v, its records say %v", got, states[len(states)-1])
		}
	} else if !tr.done.sealed {
		// Corruption in the last file may look like a torn tail, except for a single bit, because
		// its note proves a batch. Everything before that file was durable.
		states := replay(written[:len(written)-1])
		from := len(replay(written[:len(written)-2]))
		if edits := program(code); len(edits) == 1 && edits[0].op == opFlip {
			from = len(states) - 1
		}
		if !slices.ContainsFunc(states[from:], got.equal) {
			tr.fail("corrupt log read as %v", got)
		}
	}
	next := raft.Entry{Index: l.LastIndex() + 1, Term: got.hard.Term, Data: []byte("next")}
	if err := l.Append(nil, []raft.Entry{next}); err != nil {
		tr.fail("cannot append after entry %d: %v", next.Index-1, err)
	}
}
