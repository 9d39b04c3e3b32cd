package inspect

import (
	"fmt"
	"path"
	"strings"
	"text/tabwriter"

	"github.com/scribe-ledger/scribe/internal/base/humanize"
	logcommand "github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/wal"
)

// logJSON describes a log or one of its files.
type logJSON struct {
	Kind      string        `json:"kind"` // log
	Dir       string        `json:"dir"`
	ClusterID string        `json:"cluster_id"`
	NodeID    uint64        `json:"node_id"`
	First     uint64        `json:"first"`
	Last      uint64        `json:"last"`
	Term      uint64        `json:"term"`
	Vote      uint64        `json:"vote"`
	Commit    uint64        `json:"commit"`
	Tail      string        `json:"tail"`
	Files     []logFileJSON `json:"files"`
	Trimmed   []string      `json:"trimmed"`
	Spares    []string      `json:"spares"`
	Foreign   []string      `json:"foreign"`
}

type logFileJSON struct {
	Name    string `json:"name"`
	Bytes   int64  `json:"bytes"`
	Used    int64  `json:"used"`    // end of the last batch
	Entries uint64 `json:"entries"` // live entries
	First   uint64 `json:"first"`
	Last    uint64 `json:"last"`
	Restart bool   `json:"restart"`
	Damaged bool   `json:"damaged"`
}

// RecordJSON is one record of a log.
type RecordJSON struct {
	Kind    string  `json:"kind"` // record
	File    string  `json:"file"`
	Offset  int64   `json:"offset"`
	Bytes   int64   `json:"bytes"`
	Batch   uint64  `json:"batch"`
	Type    string  `json:"type"` // entry, hard, marker, note
	Torn    bool    `json:"torn,omitempty"`
	Index   uint64  `json:"index,omitempty"`
	Last    uint64  `json:"last,omitempty"`
	Term    uint64  `json:"term,omitempty"`
	Vote    *uint64 `json:"vote,omitempty"`
	Commit  *uint64 `json:"commit,omitempty"`
	Command string  `json:"command,omitempty"`
	Summary string  `json:"summary,omitempty"`
}

// showLog prints a log directory, or only the named file in it.
func (in *inspection) showLog(dir, file string) error {
	found, err := wal.Inspect(wal.InspectOptions{FS: in.FS, Dir: dir})
	if err != nil {
		return err
	}
	doc := logDoc(dir, file, found)
	if in.JSON {
		err = in.printJSON(doc)
	} else {
		err = in.printLog(doc, file)
	}
	if err != nil {
		return err
	}
	for i := range found.Faults {
		f := &found.Faults[i]
		if file != "" && path.Base(f.File) != file {
			continue
		}
		if f.Err != nil {
			return f.Err
		}
		lost := ""
		if f.FirstLost > 0 {
			lost = fmt.Sprintf("the log's entries %d to %d", f.FirstLost, f.LastLost)
		}
		if err := in.reportCorruption(f.File, f.Offset, lost, f.Reason); err != nil {
			return err
		}
	}
	if !in.Records {
		return nil
	}
	if !in.JSON {
		in.out.Printf("\n%-16s  %10s  %7s  %10s  %6s  %s\n", "FILE", "OFFSET", "BYTES", "INDEX", "TERM", "RECORD")
	}
	_, err = wal.Inspect(wal.InspectOptions{FS: in.FS, Dir: dir, Visit: func(r *wal.Record) error {
		if file != "" && path.Base(r.File) != file {
			return nil
		}
		return in.showRecord(r)
	}})
	return err
}

func logDoc(dir, file string, found *wal.Inspection) *logJSON {
	doc := &logJSON{Kind: "log", Dir: dir, ClusterID: found.Owner.Cluster.String(), NodeID: found.Owner.Node,
		First: found.First, Last: found.Last, Term: found.Hard.Term, Vote: found.Hard.Vote, Commit: found.Hard.Commit,
		Tail: found.Tail.String(), Files: []logFileJSON{}, Trimmed: nonNilList(found.Trimmed), Spares: nonNilList(found.Spares),
		Foreign: nonNilList(found.Foreign)}
	for _, f := range found.Files {
		if file == "" || file == f.Name {
			doc.Files = append(doc.Files, logFileJSON{Name: f.Name, Bytes: f.Bytes, Used: f.Used, Entries: f.Entries,
				First: f.First, Last: f.Last, Restart: f.Restart, Damaged: f.Damaged})
		}
	}
	return doc
}

// nonNilList returns a copy of names that encodes as [] instead of null.
func nonNilList(names []string) []string { return append([]string{}, names...) }

func (in *inspection) printLog(d *logJSON, file string) error {
	in.printRow("log", "%s", humanize.Key(path.Join(d.Dir, file)))
	in.printRow("owner", "node %d of cluster %s", d.NodeID, d.ClusterID)
	if file == "" {
		in.printRow("holds", "%s", humanize.Indexes(d.First, d.Last))
		in.printRow("hard state", "term %d, vote %d, commit %d", d.Term, d.Vote, d.Commit)
		in.printRow("tail", "%s", tailText(d.Tail))
		in.printRow("spares", "%d, and %d files to be recycled", len(d.Spares), len(d.Trimmed))
	}
	for _, name := range d.Foreign {
		in.printRow("foreign", "%s", humanize.Key(name))
	}
	in.out.Printf("\n")
	return in.printLogTable(d.Files)
}

// tailText explains the state of a log's tail.
func tailText(tail string) string {
	switch tail {
	case wal.TailOld.String():
		return "old bytes follow the last batch; they are ignored"
	case wal.TailTorn.String():
		return "torn: the last batch is incomplete and was never acknowledged; it is ignored"
	}
	return tail
}

func (in *inspection) printLogTable(files []logFileJSON) error {
	w := tabwriter.NewWriter(in.out.W, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "FILE\tBYTES\tUSED\tENTRIES\tSTATE")
	for _, f := range files {
		entries, state := "-", "ok"
		if f.Entries > 0 {
			entries = fmt.Sprintf("%d to %d", f.First, f.Last)
		}
		if f.Restart {
			state = "restarts the log"
		}
		if f.Damaged {
			state = "DAMAGED"
		}
		fmt.Fprintf(w, "%s\t%d\t%d\t%s\t%s\n", f.Name, f.Bytes, f.Used, entries, state)
	}
	return w.Flush()
}

// showRecord prints one record if it matches the options.
func (in *inspection) showRecord(r *wal.Record) error {
	doc := RecordJSON{Kind: "record", File: path.Base(r.File), Offset: r.Offset, Bytes: r.Bytes, Batch: r.Batch, Type: r.Type,
		Torn: r.Torn, Index: r.Index, Last: r.Last, Term: r.Term}
	switch r.Type {
	case "hard":
		doc.Term, doc.Vote, doc.Commit = r.Hard.Term, &r.Hard.Vote, &r.Hard.Commit
		doc.Summary = fmt.Sprintf("term %d, vote %d, commit %d", r.Hard.Term, r.Hard.Vote, r.Hard.Commit)
	case "marker":
		doc.Summary = fmt.Sprintf("batch %d ends, the log at entry %d", r.Batch, r.Last)
	case "note":
		doc.Summary = "the batch before it is durable"
	case "entry":
		if !in.describeEntry(r, &doc) {
			return nil
		}
	}
	if in.ByKey && r.Type != "entry" {
		return nil
	}
	if err := in.countListed(); err != nil {
		return err
	}
	if in.JSON {
		return in.printJSON(doc)
	}
	index, term := "", ""
	if r.Type == "entry" {
		index, term = fmt.Sprint(r.Index), fmt.Sprint(r.Term)
	}
	text := r.Type
	if doc.Command != "" {
		text = doc.Command
	}
	if r.Torn {
		text = "TORN " + text
	}
	in.out.Printf("%-16s  %10d  %7d  %10s  %6s  %-7s %s\n", strings.TrimSuffix(doc.File, ".log"), r.Offset, r.Bytes, index, term, text,
		humanize.Line(doc.Summary))
	return in.out.Err
}

// describeEntry fills in the entry's command and summary. It returns false if the entry does not
// match the requested key.
func (in *inspection) describeEntry(r *wal.Record, doc *RecordJSON) bool {
	switch r.Kind {
	case raft.EntryNormal:
		info, err := logcommand.Describe(r.Data)
		if err != nil {
			doc.Command, doc.Summary = "unknown", err.Error()
			return !in.ByKey
		}
		doc.Command, doc.Summary = info.Kind, info.Summary
		if !in.ByKey {
			return true
		}
		for i := range info.Ops {
			if string(info.Ops[i].Key) == in.Key {
				return true
			}
		}
		return false
	case raft.EntryNoop:
		doc.Command, doc.Summary = "noop", "a leader begins its term"
	case raft.EntryMembers:
		doc.Command, doc.Summary = "members", describeMembers(r.Data)
	default:
		doc.Command = fmt.Sprintf("kind %d", r.Kind)
	}
	return !in.ByKey
}

func describeMembers(data []byte) string {
	m, err := raft.ParseMembership(data)
	if err != nil {
		return err.Error()
	}
	var parts []string
	for _, mb := range m.Members {
		parts = append(parts, fmt.Sprintf("%d %s %s", mb.ID, mb.Role, mb.RaftAddr))
	}
	return strings.Join(parts, ", ")
}
