package raft

import (
	"encoding/hex"
	"errors"
	"fmt"
)

const (
	// MaxIndex and MaxTerm are the largest valid index and term. Messages that exceed them are
	// rejected, so index arithmetic in the Core cannot overflow.
	MaxIndex uint64 = 1 << 62
	MaxTerm  uint64 = 1 << 62

	// MaxEntryBytes is the maximum size of an entry's Data.
	MaxEntryBytes = 128 << 20

	// maxTermStep limits how far one message can advance the term, so that a malicious message
	// cannot exhaust the term space.
	maxTermStep = 1 << 32

	entryOverhead = 64 // bytes charged per entry in addition to its Data, so that empty entries have a cost
)

// A ClusterID identifies a cluster. It is generated randomly at bootstrap and included in every
// message.
type ClusterID [16]byte

// String returns the id in hex.
func (id ClusterID) String() string { return hex.EncodeToString(id[:]) }

// ParseClusterID parses the output of [ClusterID.String].
func ParseClusterID(s string) (ClusterID, error) {
	var id ClusterID
	if len(s) != hex.EncodedLen(len(id)) {
		return id, fmt.Errorf("raft: cluster id %q is not %d hex digits", s, hex.EncodedLen(len(id)))
	}
	if _, err := hex.Decode(id[:], []byte(s)); err != nil {
		return id, fmt.Errorf("raft: cluster id %q: %w", s, err)
	}
	return id, nil
}

// Config configures a Core. ID and ClusterID are required; other zero fields take the documented
// default.
type Config struct {
	ID        uint64    // this node's ID; must not be 0
	ClusterID ClusterID // must not be zero
	// Instance distinguishes this node's data from earlier data under the same ID. It is generated
	// randomly when the data directory is created. A member whose messages carry an instance other
	// than the recorded one has been wiped, and its messages are rejected.
	Instance uint64

	// ElectionTicks and ElectionMaxTicks bound the election timeout, which is a random number of
	// ticks in [ElectionTicks, ElectionMaxTicks). The defaults are 10 and 2*ElectionTicks.
	ElectionTicks    int
	ElectionMaxTicks int
	// HeartbeatTicks is the heartbeat interval. It must be less than ElectionTicks. The default is 1.
	HeartbeatTicks int
	// Seed seeds the election timeouts. The same seed and calls produce the same results. The
	// caller should choose it randomly.
	Seed uint64

	// MaxUncommittedBytes limits the in-memory log tail: entries that have been proposed but not
	// yet committed and dispatched. Propose returns ErrOverloaded at the limit, but accepts a
	// proposal of any size when the tail is empty. A follower that applies more slowly than it
	// receives stays within the limit by evicting durable entries and reading them back later. The
	// default is 64 MiB.
	MaxUncommittedBytes uint64
	// MaxCommittedBytes limits the total Data in Ready.Committed, which may always hold at least
	// one entry. The default is 4 MiB.
	MaxCommittedBytes uint64
	// MaxApplyingBytes limits the committed entries that have been dispatched but not reported as
	// applied. At the limit, Ready returns no more of them. The default is 64 MiB.
	MaxApplyingBytes uint64
	// MaxAppendBytes limits the total Data in an append message, which may always hold at least one
	// entry. The default is 1 MiB and the maximum is 16 MiB.
	MaxAppendBytes uint64
	// MaxInflightAppends limits the unacknowledged non-empty appends to one peer. The default is 128.
	// The limit is 16 times higher for a peer in another region.
	MaxInflightAppends int
	// MaxInflightBytes limits the total Data in those appends. One message is always allowed. The
	// default is 8 MiB.
	MaxInflightBytes uint64
	// MaxPendingReads limits the number of reads awaiting confirmation. The default is 4096.
	MaxPendingReads int
}

func (c Config) withDefaults() Config {
	setInt := func(v *int, d int) {
		if *v == 0 {
			*v = d
		}
	}
	setBytes := func(v *uint64, d uint64) {
		if *v == 0 {
			*v = d
		}
	}
	setInt(&c.ElectionTicks, 10)
	setInt(&c.ElectionMaxTicks, 2*c.ElectionTicks)
	setInt(&c.HeartbeatTicks, 1)
	setInt(&c.MaxPendingReads, 4096)
	setInt(&c.MaxInflightAppends, 128)
	setBytes(&c.MaxInflightBytes, 8<<20)
	setBytes(&c.MaxUncommittedBytes, 64<<20)
	setBytes(&c.MaxCommittedBytes, 4<<20)
	setBytes(&c.MaxApplyingBytes, 64<<20)
	setBytes(&c.MaxAppendBytes, 1<<20)
	return c
}

// validate checks a Config after defaults have been applied.
func (c Config) validate() error {
	switch {
	case c.ID == 0:
		return errors.New("raft: config: ID is 0")
	case c.ClusterID == ClusterID{}:
		return errors.New("raft: config: ClusterID is zero")
	case c.HeartbeatTicks < 0 || c.ElectionTicks < 0 || c.ElectionTicks > 1<<20 || c.ElectionMaxTicks > 1<<21:
		return errors.New("raft: config: ElectionTicks and HeartbeatTicks must be between 1 and 2^20")
	case c.ElectionTicks <= c.HeartbeatTicks:
		return fmt.Errorf("raft: config: ElectionTicks %d is not greater than HeartbeatTicks %d",
			c.ElectionTicks, c.HeartbeatTicks)
	case c.ElectionMaxTicks <= c.ElectionTicks:
		return fmt.Errorf("raft: config: ElectionMaxTicks %d is not greater than ElectionTicks %d",
			c.ElectionMaxTicks, c.ElectionTicks)
	case c.MaxAppendBytes > 16<<20:
		return fmt.Errorf("raft: config: MaxAppendBytes %d exceeds 16 MiB", c.MaxAppendBytes)
	case c.MaxPendingReads < 0 || c.MaxInflightAppends < 0:
		return errors.New("raft: config: MaxPendingReads or MaxInflightAppends is negative")
	}
	return nil
}

// A Snapshot describes a state machine that has applied all entries through Index. Term and Members
// are the term of that entry and the configuration as of it. A cluster is bootstrapped from a
// snapshot with Index 0, Term 0 and the initial members.
type Snapshot struct {
	Index   uint64
	Term    uint64
	Members Membership
}
