package bootstrap

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strconv"

	"github.com/scribe-ledger/scribe/vfs"
)

// RecordName is the file in the data directory that holds the State
// (docs/reference/format/identity.md). It is kept after the cluster starts, as a record of which
// directories bootstrapped it.
const RecordName = "FOUNDING"

const (
	recordFormat   = 1
	maxRecordBytes = 16 << 10
)

// Record is the content of the RecordName file.
type Record struct {
	State
	// Cluster is the ID of the agreed cluster, or empty if there is no agreement.
	Cluster string
}

// OtherPlan is the reason given when a directory is rejected because its record belongs to a
// different plan.
const OtherPlan = "the directory has agreed to bootstrap a cluster with a different list of initial members or a " +
	"different archive publication; start it as before, or empty the data directories of all " +
	"initial members"

// MatchesPlan reports whether the record is compatible with p. A record without an agreement is
// compatible with every plan.
func (r *Record) MatchesPlan(p Plan) bool {
	return r.Agreed == nil || (len(r.Agreed) == len(p.Members) && r.Cluster == p.Cluster(r.Agreed).String())
}

type recordFile struct {
	Format   int    `json:"format"`
	Instance string `json:"instance"`
	Cluster  string `json:"cluster_id,omitempty"`
	Agreed   string `json:"agreed,omitempty"`
}

// ReadRecord returns the directory's record, or nil if there is none.
func ReadRecord(fsys vfs.FS, dir string) (*Record, error) {
	name := path.Join(dir, RecordName)
	b, err := vfs.ReadFile(fsys, name, maxRecordBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	bad := func(format string, args ...any) error {
		return &vfs.CorruptError{File: name, Reason: "invalid bootstrap record: " + fmt.Sprintf(format, args...)}
	}
	var f recordFile
	if err := json.Unmarshal(b, &f); err != nil {
		return nil, bad("%v", err)
	}
	if f.Format != recordFormat {
		return nil, fmt.Errorf("%s has format %d, but this binary supports %d; run the version that wrote it", name, f.Format, recordFormat)
	}
	r := &Record{Cluster: f.Cluster}
	if r.Instance, err = strconv.ParseUint(f.Instance, 16, 64); err != nil || r.Instance == 0 {
		return nil, bad("instance %q", f.Instance)
	}
	if r.Agreed, err = ParseAgreed(f.Agreed); err != nil {
		return nil, bad("%v", err)
	}
	if (r.Agreed == nil) != (r.Cluster == "") {
		return nil, bad("the record must have both a cluster ID and an agreement, or neither")
	}
	return r, nil
}

// WriteRecord persists s.
func WriteRecord(fsys vfs.FS, dir string, p Plan, s State) error {
	f := recordFile{Format: recordFormat, Instance: fmt.Sprintf("%016x", s.Instance), Agreed: FormatAgreed(s.Agreed)}
	if s.Agreed != nil {
		f.Cluster = p.Cluster(s.Agreed).String()
	}
	b, err := json.MarshalIndent(f, "", "  ")
	if err != nil {
		return err
	}
	return vfs.WriteFileAtomic(fsys, dir, RecordName, append(b, '\n'))
}
