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

// RecordName is the file of a data directory in which a founder keeps its State (docs/reference/format/identity.md). It stays when the
// cluster has begun: it says which directories founded it.
const RecordName = "FOUNDING"

const (
	recordFormat   = 1
	maxRecordBytes = 16 << 10
)

// Record is the content of the file.
type Record struct {
	State
	// Cluster is the id of the cluster that was agreed on; empty without an agreement.
	Cluster string
}

// OtherPlan is why a directory whose record is on another plan is refused.
const OtherPlan = "it has agreed to found a cluster with another list of founders, or to begin with another published state; " +
	"start it as before, or empty the directories of all its founders"

// Founds says whether the agreement, if there is one, is on this plan.
func (r *Record) Founds(p Plan) bool {
	return r.Agreed == nil || len(r.Agreed) == len(p.Founders) && r.Cluster == p.Cluster(r.Agreed).String()
}

type recordFile struct {
	Format   int    `json:"format"`
	Instance string `json:"instance"`
	Cluster  string `json:"cluster_id,omitempty"`
	Agreed   string `json:"agreed,omitempty"`
}

// ReadRecord returns what a directory has recorded; nil when it has nothing.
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
		return &vfs.CorruptError{File: name, Reason: "no record of a founding: " + fmt.Sprintf(format, args...)}
	}
	var f recordFile
	if err := json.Unmarshal(b, &f); err != nil {
		return nil, bad("%v", err)
	}
	if f.Format != recordFormat {
		return nil, fmt.Errorf("%s has format %d, this program knows %d; start the version that wrote it", name, f.Format, recordFormat)
	}
	r := &Record{Cluster: f.Cluster}
	if r.Instance, err = strconv.ParseUint(f.Instance, 16, 64); err != nil || r.Instance == 0 {
		return nil, bad("instance %q", f.Instance)
	}
	if r.Agreed, err = ParseAgreed(f.Agreed); err != nil {
		return nil, bad("%v", err)
	}
	if (r.Agreed == nil) != (r.Cluster == "") {
		return nil, bad("it has a cluster or an agreement, and not both")
	}
	return r, nil
}

// WriteRecord makes a founder's state durable.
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
