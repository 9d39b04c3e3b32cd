package identity

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

const (
	// MaxLedgerIDBytes limits a ledger ID, which is the ID of the cluster that created the ledger.
	MaxLedgerIDBytes = 64
	// maxFileBytes limits the size of IDENTITY.
	maxFileBytes = 1 << 20
)

// Record is the content of IDENTITY.
type Record struct {
	Format    int    `json:"format"` // FormatOf the highest feature level of the directory's data
	NodeID    uint64 `json:"node_id"`
	ClusterID string `json:"cluster_id"`
	// FirstCluster is the cluster that created the ledger, if a restore or recovery has since
	// changed ClusterID. Use LedgerID, which works whether or not this field is set.
	FirstCluster string `json:"ledger_id,omitempty"`
	// Origin is the checkpoint origin, if one was chosen at bootstrap. It applies until the ledger
	// has a signing key, which then defines the origin for all members.
	Origin string `json:"origin,omitempty"`
	// Restored is the publication that the ledger was restored from. While it is the newest one in
	// the cold tier, the cluster may take that archive over.
	Restored *Publication `json:"restored,omitempty"`
	Instance Instance     `json:"instance"`         // 0 if written by a version without instance IDs
	Founding []Member     `json:"founding_members"` // the initial members; empty for a node that joined
	// Contacts are the other members, unless they are the initial members. A joining node contacts
	// them until its log contains the membership. A node also contacts them if its log and manifest
	// no longer contain the membership.
	Contacts []Member `json:"contacts,omitempty"`
	// FormerFounders holds the result of Listed from before a failback, so that the node can start
	// with unchanged settings.
	FormerFounders []Member `json:"former_founders,omitempty"`
	// Recovered is set if a recovery moved the directory to another cluster.
	Recovered *Recovered `json:"recovered,omitempty"`
	// Failover is the failover that created this cluster, or nil.
	Failover *Failover `json:"failover,omitempty"`
	// Fenced is the failover or the recovery that excluded this member, or nil if it knows of none.
	Fenced *Failover `json:"fenced,omitempty"`
	// EarlierFailovers are the most recent failovers before Failover, newest first. Their lost
	// members may still return.
	EarlierFailovers []*Failover `json:"earlier_failovers,omitempty"`
	// Returned lists the members that were lost in those failovers and have returned.
	Returned []Return `json:"returned,omitempty"`
	// VoidClusters lists the newest clusters that were created by members that this cluster had
	// removed.
	VoidClusters []string `json:"void_clusters,omitempty"`
	// Recoveries are the most recent recoveries that have led to this cluster and that fence their
	// former members, newest first.
	Recoveries []*Failover `json:"recoveries,omitempty"`
	// VoidRecoveries lists the newest clusters that void recoveries of this cluster have created.
	VoidRecoveries []string `json:"void_recoveries,omitempty"`
	// Promise is this member's acceptor state for a failover from its current cluster.
	Promise Promise `json:"promise,omitzero"`
	// Electorates is the newest declaration by a leader of this cluster, or nil.
	Electorates *Electorates `json:"electorates,omitempty"`
	// Interim is the head of Failover while it is a voter only in order to hand over its log.
	// Otherwise it is 0.
	Interim uint64 `json:"interim_voter,omitempty"`

	// Agreed lists the instance ID of each initial member. ReadAgreed loads it from the FOUNDING
	// file. It is nil if there was one initial member or the version did not record it.
	Agreed []uint64 `json:"-"`
}

// Member holds a member's ID and addresses.
type Member struct {
	NodeID   uint64 `json:"node_id"`
	RaftAddr string `json:"raft_addr"`
	HTTPAddr string `json:"http_addr"`
}

// Publication identifies a state published in an archive.
type Publication struct {
	Version  uint64
	Manifest merkle.Hash // SHA-256 of the manifest
}

type publicationJSON struct {
	Version  uint64 `json:"version"`
	Manifest string `json:"manifest_sha256"`
}

// MarshalJSON encodes the hash in hex.
func (p Publication) MarshalJSON() ([]byte, error) {
	return json.Marshal(publicationJSON{p.Version, p.Manifest.String()})
}

// UnmarshalJSON decodes the output of MarshalJSON.
func (p *Publication) UnmarshalJSON(b []byte) (err error) {
	var w publicationJSON
	if err = json.Unmarshal(b, &w); err == nil {
		p.Version = w.Version
		p.Manifest, err = merkle.ParseHash(w.Manifest)
	}
	return err
}

// Read returns the identity of a data directory, or nil if it has none. It returns
// *vfs.CorruptError if the file is invalid, and *RefusedError if this binary does not support its
// format.
func Read(fsys vfs.FS, dir string) (*Record, error) {
	name := path.Join(dir, FileName)
	b, err := vfs.ReadFile(fsys, name, maxFileBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var of struct{ Format int } // check the format first: a newer one may have unknown fields
	if json.Unmarshal(b, &of) == nil && (of.Format < FormatOf(0) || of.Format > FormatOf(Level)) {
		return nil, &RefusedError{Dir: dir, IsNewer: of.Format > FormatOf(Level), Reason: fmt.Sprintf("%s has format %d, but this binary supports up to %d; start the version that wrote it, or a newer one", FileName, of.Format, FormatOf(Level))}
	}
	var r Record
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	if err := d.Decode(&r); err != nil {
		return nil, &vfs.CorruptError{File: name, Offset: d.InputOffset(), Reason: "invalid identity: " + err.Error()}
	}
	if _, err := raft.ParseClusterID(r.ClusterID); err != nil || r.NodeID == 0 || len(r.FirstCluster) > MaxLedgerIDBytes ||
		slices.Contains(r.Recoveries, nil) || !r.Recovered.isWellFormed() || !r.Promise.Decision.WellFormed() {
		return nil, &vfs.CorruptError{File: name, Reason: "node id or cluster id is not valid"}
	}
	return &r, nil
}

// Write atomically and durably replaces the identity in dir.
func (r *Record) Write(fsys vfs.FS, dir string) error {
	b, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	return vfs.WriteFileAtomic(fsys, dir, FileName, append(b, '\n'))
}

// ReadAgreed loads r.Agreed from the bootstrap record, if that record is for this cluster.
func (r *Record) ReadAgreed(fsys vfs.FS, dir string) error {
	f, err := bootstrap.ReadRecord(fsys, dir)
	if err == nil && f != nil && f.Cluster == r.LogCluster() && len(f.Agreed) == len(r.Founding) {
		r.Agreed = f.Agreed
	}
	return err
}

// LedgerID returns the ID of the ledger, which outlives its cluster.
func (r *Record) LedgerID() string {
	if r.FirstCluster != "" {
		return r.FirstCluster
	}
	return r.ClusterID
}

// LogCluster returns the cluster ID in the log files. The files keep that ID when a recovery moves
// the directory to another cluster.
func (r *Record) LogCluster() string {
	if r.Recovered != nil {
		return r.Recovered.Former[0]
	}
	return r.ClusterID
}

// LogOwner returns the owner recorded in the log files.
func (r *Record) LogOwner() (wal.Owner, error) {
	cluster, err := raft.ParseClusterID(r.LogCluster())
	return wal.Owner{Cluster: cluster, Node: r.NodeID}, err
}

// InitialMembers returns the members that bootstrapped the cluster, or none for a node that joined.
func (r *Record) InitialMembers() []bootstrap.InitialMember { return toInitialMembers(r.Founding) }

func toInitialMembers(members []Member) []bootstrap.InitialMember {
	out := make([]bootstrap.InitialMember, len(members))
	for i, f := range members {
		out[i] = bootstrap.InitialMember{NodeID: f.NodeID, RaftAddr: f.RaftAddr}
	}
	return out
}

// Membership returns the cluster's initial configuration. It applies until the log or the manifest
// has another.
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
