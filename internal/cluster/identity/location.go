package identity

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/cluster/checklist"
	"github.com/scribe-ledger/scribe/vfs"
)

// LocationName is the file that holds a Location. It is separate from IDENTITY because older
// binaries treat an unknown IDENTITY field as corruption.
const LocationName = "LOCATION"

// A Location describes where a data directory runs. A copy has the same identity as its original,
// so only the location tells them apart.
type Location struct {
	ClusterID string `json:"cluster_id"`
	Name      string `json:"cluster_name"`
	RaftAddr  string `json:"raft_addr"`
	// MovingTo is a new address that the cluster has not committed yet.
	MovingTo string `json:"moving_to,omitempty"`
	// Host identifies the machine and the directory's place on its file system.
	Host string `json:"host,omitempty"`
	// Seeds lists the configured seeds and DNS names, separated by spaces.
	Seeds string `json:"seeds,omitempty"`
	// Original is the address at which another directory with this identity was found running.
	Original string `json:"copy_of,omitempty"`
	// Disaster is the restore, recovery or failover that has created the cluster, if this directory took
	// part in it. Before the first start after an offline restore, it has only the backup.
	Disaster checklist.Event `json:"disaster,omitzero"`
	Risks    checklist.Risks `json:"risks,omitzero"` // of Disaster
}

// IsSamePlace reports whether both locations are the same directory at the same address. If the
// directory is known to be the same, the port may differ.
func (l Location) IsSamePlace(o Location) bool {
	withoutPort := func(addr string) string { return strings.TrimRight(addr, "0123456789") }
	return l.Host == o.Host && (l.RaftAddr == o.RaftAddr || (l.Host != "" && withoutPort(l.RaftAddr) == withoutPort(o.RaftAddr)))
}

// IsCopyIn reports whether the directory was marked as a copy while it belonged to the given
// cluster.
func (l Location) IsCopyIn(cluster string) bool { return l.Original != "" && l.ClusterID == cluster }

// IsUnstartedIn reports whether the directory was restored offline into a cluster that has not run
// yet. Its location then has no address.
func (l Location) IsUnstartedIn(cluster string) bool {
	return l.RaftAddr == "" && l.ClusterID == cluster
}

// A Start describes a start of a data directory that already has an identity.
type Start struct {
	// Was is the recorded location. Without a record, Name is empty.
	Was, Now Location
	// FormerName is the name from which the operator is renaming the cluster, or empty.
	FormerName string
	// Peers are the raft addresses of the other members, as far as the directory knows them.
	Peers []string
	// OriginalRuns indicates that a node with this directory's instance responds at Was.RaftAddr.
	OriginalRuns bool
}

// hasForeignSeeds reports whether a member is on another host, with seeds that lead to none of the
// nodes that it knew.
func (s Start) hasForeignSeeds() bool {
	was, now := strings.Fields(s.Was.Seeds), strings.Fields(s.Now.Seeds)
	isKnown := func(seed string) bool { return slices.Contains(was, seed) || slices.Contains(s.Peers, seed) }
	return s.Was.Host != s.Now.Host && len(s.Peers) > 0 && len(was) > 0 && len(now) > 0 && !slices.ContainsFunc(now, isKnown)
}

// A CopyError reports that a data directory is a copy of another.
type CopyError struct {
	RefusedError
	// Original is the address of the running original. It is empty if the original was not seen.
	Original string
}

// Unwrap returns the *RefusedError.
func (e *CopyError) Unwrap() error { return &e.RefusedError }

const cloneAdvice = "For a separate ledger, restore a backup (docs/operations/backup.md#clone-a-ledger)"

// NewCopyError returns the error for a directory whose original was found running at an address.
func NewCopyError(dir, original string) *CopyError {
	return &CopyError{Original: original, RefusedError: RefusedError{Dir: dir, Reason: fmt.Sprintf("the directory is a copy "+
		"of the node that was found running at %s, and cannot take its place. To add a member, join with an empty directory. %s",
		original, cloneAdvice)}}
}

// CheckCopy returns a *CopyError if the directory must not start because it is a copy. A directory
// that has only moved is accepted. A copy is also accepted if a recovery has put it in a cluster of
// its own. Which of two clusters may change a store is decided in that store (package ownership).
func CheckCopy(dir string, s Start) error {
	renamed := s.Was.Name != "" && s.Was.Name != s.Now.Name && s.Was.Name != s.FormerName
	switch {
	case s.Was.IsCopyIn(s.Now.ClusterID):
		return NewCopyError(dir, s.Was.Original)
	case s.Was.IsSamePlace(s.Now), s.Was.ClusterID != s.Now.ClusterID:
		return nil
	case s.OriginalRuns:
		return NewCopyError(dir, s.Was.RaftAddr)
	case renamed:
		return &CopyError{RefusedError: RefusedError{Dir: dir, Reason: fmt.Sprintf("the directory seems to be a copy: it last ran in "+
			"the cluster named %s at %s, and is now started in another place with cluster.name %s. %s. If this is the "+
			"original and you are renaming its cluster, set cluster.former_name to %[1]s", s.Was.Name, s.Was.RaftAddr, s.Now.Name, cloneAdvice)}}
	case s.hasForeignSeeds():
		return &CopyError{RefusedError: RefusedError{Dir: dir, Reason: fmt.Sprintf("the directory seems to be a copy: it last ran at %s, "+
			"and is now started in another place with seeds that name none of its members. %s. If this member has moved, add another "+
			"member (%s) to discovery.seeds; if all have moved, see docs/runbook.md#all-addresses-changed", s.Was.RaftAddr, cloneAdvice, s.Peers[0])}}
	}
	return nil
}

// ReadLocation returns the recorded location, or nil if there is none. It returns a
// *vfs.CorruptError if the file is invalid.
func ReadLocation(fsys vfs.FS, dir string) (*Location, error) {
	name := path.Join(dir, LocationName)
	b, err := vfs.ReadFile(fsys, name, maxFileBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var l Location
	if err := json.Unmarshal(b, &l); err != nil || l.ClusterID == "" {
		return nil, &vfs.CorruptError{File: name, Reason: "invalid location; delete the file, unless the directory is a copy"}
	}
	return &l, nil
}

// Write atomically and durably replaces the location in dir.
func (l Location) Write(fsys vfs.FS, dir string) error {
	b, err := json.MarshalIndent(l, "", "  ")
	if err != nil {
		return err
	}
	return vfs.WriteFileAtomic(fsys, dir, LocationName, append(b, '\n'))
}
