package identity

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"

	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

const (
	// MaxLedgerIDBytes bounds the name of a ledger, which is the id of the cluster in which it began.
	MaxLedgerIDBytes = 64
	// maxFileBytes bounds what is read as an identity.
	maxFileBytes = 1 << 20
)

// Record is the content of IDENTITY.
type Record struct {
	Format    int    `json:"format"` // FormatOf the highest level that the directory may hold something of
	NodeID    uint64 `json:"node_id"`
	ClusterID string `json:"cluster_id"`
	// FirstCluster is the cluster in which the ledger began, if that is another than ClusterID: after a restore or a recovery.
	// LedgerID has the answer for both cases.
	FirstCluster string `json:"ledger_id,omitempty"`
	// Origin is what the ledger's checkpoints begin with, where it was chosen when the ledger was founded. It counts until the ledger has
	// a key, which says it for all members.
	Origin string `json:"origin,omitempty"`
	// Restored is what the ledger began with when it was restored from the archive that is its tier; nil otherwise.
	Restored *Publication `json:"restored,omitempty"`
	Instance Instance     `json:"instance"`         // 0 in a directory of a version that drew none
	Founding []Member     `json:"founding_members"` // empty in a node that joined
	// Contacts are the other members, unless they are the founders. A node that joins was told of them, and asks them until its log says
	// who the members are; so does one whose log and manifest cannot say it any more.
	Contacts []Member `json:"contacts,omitempty"`
	// FormerFounders are what Listed was before a fail-back, so that the node starts with the settings that it had.
	FormerFounders []Member `json:"former_founders,omitempty"`
	// Recovered is set where a recovery has given the directory another cluster; nil otherwise.
	Recovered *Recovered `json:"recovered,omitempty"`
	// Failover is the fail-over that the cluster came of; nil if it came of none.
	Failover *Failover `json:"failover,omitempty"`
	// Fenced is the fail-over by which the ledger went on without this member; nil unless the member has learnt of one.
	Fenced *Failover `json:"fenced,omitempty"`
	// EarlierFailovers are the last ones before Failover, the newest first. Their lost members may still come back.
	EarlierFailovers []*Failover `json:"earlier_failovers,omitempty"`
	// Promise is this member's word on a fail-over out of its cluster.
	Promise Promise `json:"promise,omitzero"`
	// Interim is the head of Failover for as long as it has a vote only to hand its log over; else 0.
	Interim uint64 `json:"interim_voter,omitempty"`

	// Agreed has the instance of each founding member. It stands in the file FOUNDING, from which ReadAgreed takes it; nil where
	// there was one founder, or a version that recorded none.
	Agreed []uint64 `json:"-"`
}

// Member is another member, as a directory remembers it.
type Member struct {
	NodeID   uint64 `json:"node_id"`
	RaftAddr string `json:"raft_addr"`
	HTTPAddr string `json:"http_addr"`
}

// Publication names a state that was published in an archive.
type Publication struct {
	Version  uint64
	Manifest merkle.Hash // its SHA-256
}

type publicationJSON struct {
	Version  uint64 `json:"version"`
	Manifest string `json:"manifest_sha256"`
}

// MarshalJSON writes the hash in hex.
func (p Publication) MarshalJSON() ([]byte, error) {
	return json.Marshal(publicationJSON{p.Version, p.Manifest.String()})
}

// UnmarshalJSON reads what MarshalJSON writes.
func (p *Publication) UnmarshalJSON(b []byte) (err error) {
	var w publicationJSON
	if err = json.Unmarshal(b, &w); err == nil {
		p.Version = w.Version
		p.Manifest, err = merkle.ParseHash(w.Manifest)
	}
	return err
}

// Read returns the identity in a data directory; nil when it has none. Errors: *vfs.CorruptError when the file is no
// identity, *RefusedError when it is of a format that this program does not know, and the file system's.
func Read(fsys vfs.FS, dir string) (*Record, error) {
	name := path.Join(dir, FileName)
	b, err := vfs.ReadFile(fsys, name, maxFileBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var of struct{ Format int } // first: the other fields of a newer format are not known here
	if json.Unmarshal(b, &of) == nil && (of.Format < FormatOf(0) || of.Format > FormatOf(Level)) {
		return nil, &RefusedError{Dir: dir, Reason: fmt.Sprintf("%s has format %d, this program knows %d; start the version that "+
			"wrote it, or a newer one", FileName, of.Format, FormatOf(Level))}
	}
	var r Record
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	if err := d.Decode(&r); err != nil {
		return nil, &vfs.CorruptError{File: name, Offset: d.InputOffset(), Reason: "not an identity: " + err.Error()}
	}
	if _, err := raft.ParseClusterID(r.ClusterID); err != nil || r.NodeID == 0 || len(r.FirstCluster) > MaxLedgerIDBytes ||
		!r.Recovered.wellFormed() || !r.Promise.Decision.WellFormed() {
		return nil, &vfs.CorruptError{File: name, Reason: "node id or cluster id is not valid"}
	}
	return &r, nil
}

// Write puts the identity in the place of the one in dir. It is durable when Write returns.
func (r *Record) Write(fsys vfs.FS, dir string) error {
	b, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	return vfs.WriteFileAtomic(fsys, dir, FileName, append(b, '\n'))
}

// ReadAgreed adds what the founders have agreed on, as far as the directory has recorded it.
func (r *Record) ReadAgreed(fsys vfs.FS, dir string) error {
	f, err := bootstrap.ReadRecord(fsys, dir)
	if err == nil && f != nil && f.Cluster == r.LogCluster() && len(f.Agreed) == len(r.Founding) {
		r.Agreed = f.Agreed
	}
	return err
}

// LedgerID names the data, which outlives the cluster.
func (r *Record) LedgerID() string {
	if r.FirstCluster != "" {
		return r.FirstCluster
	}
	return r.ClusterID
}

// LogCluster is the cluster that the log's files name. They keep the name when a recovery gives the directory another cluster.
func (r *Record) LogCluster() string {
	if r.Recovered != nil {
		return r.Recovered.Former[0]
	}
	return r.ClusterID
}

// LogOwner is the owner that the log's files name.
func (r *Record) LogOwner() (wal.Owner, error) {
	cluster, err := raft.ParseClusterID(r.LogCluster())
	return wal.Owner{Cluster: cluster, Node: r.NodeID}, err
}

// Founders are the members that founded the cluster; none in a node that joined.
func (r *Record) Founders() []bootstrap.Founder { return foundersOf(r.Founding) }

func foundersOf(members []Member) []bootstrap.Founder {
	out := make([]bootstrap.Founder, len(members))
	for i, f := range members {
		out[i] = bootstrap.Founder{NodeID: f.NodeID, RaftAddr: f.RaftAddr}
	}
	return out
}

// Membership is the configuration that the cluster was founded with. It counts until the log or the manifest has another.
func (r *Record) Membership() (raft.Membership, error) {
	members := make([]raft.Member, len(r.Founding))
	for i, f := range r.Founding {
		members[i] = raft.Member{ID: f.NodeID, Role: raft.Voter, RaftAddr: f.RaftAddr, HTTPAddr: f.HTTPAddr}
		if r.Agreed != nil {
			members[i].Instance = r.Agreed[i]
		}
	}
	return raft.NewMembership(members...)
}
