package ownership

import (
	"log/slog"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/vfs"
)

// Role is what a member may do with the record.
type Role uint8

const (
	// Isolated is a member without a leader. It cannot tell its cluster's session from a copy's.
	Isolated Role = iota
	// Following is a member that has a leader.
	Following
	// Leading is the member that acquires and renews the record.
	Leading
	// Elected is a leader that has not applied an entry of its term, and so may not have applied every
	// committed entry. That lasts while the logs of its quorum have no space.
	Elected
)

// Host is the interface from a Keeper to its member. Its functions must not block for long.
type Host struct {
	LedgerID, ClusterID string
	NodeID, Instance    uint64
	Place               string  // the host name, and the path and inode number of Dir, joined by colons
	Session             Session // this member's own; it must be in Sessions
	Sessions            *Sessions
	FS                  vfs.FS
	Dir                 string // the data directory
	Now                 func() time.Time
	Logger              *slog.Logger
	// IsManual indicates that Now is simulated, so no result may depend on the system clock.
	IsManual bool

	Role func() Role
	// Members returns the instances of the cluster's members.
	Members func() []uint64
	// WithholdsValues and MissesErasures return the values for those fields of Record.
	WithholdsValues, MissesErasures func() bool
	// Root returns the ledger's size and root. RootAt returns merkle.ErrRange beyond that size.
	Root   func() (uint64, merkle.Hash)
	RootAt func(size uint64) (merkle.Hash, error)
	// HasReplaced reports whether a failover made this cluster the successor of another. IsVoid
	// reports whether members that this cluster had removed created another cluster.
	HasReplaced, IsVoid func(cluster string) bool
}

// isAt reports whether a place has this member's host name and path.
func (h *Host) isAt(place string) bool {
	withoutInode := func(p string) string { return p[:max(strings.LastIndex(p, ":"), 0)] }
	return place == h.Place || (withoutInode(place) != "" && withoutInode(place) == withoutInode(h.Place))
}
