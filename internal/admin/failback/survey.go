package failback

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
	"github.com/scribe-ledger/scribe/merkle"
)

// queryTimeout is the timeout for a member's status query.
const queryTimeout = 5 * time.Second

// Dial returns a client for the node at an HTTP address. If former is set, the client uses the
// former cluster's access key. It returns ErrKeyWithheld if the address must not get the key.
type Dial func(addr string, former bool) (*client.Client, error)

// ErrKeyWithheld indicates that an address is not trusted with the access key.
var ErrKeyWithheld = errors.New("the access key was not sent")

// Survey describes the surviving cluster.
type Survey struct {
	Ledger   recovery.TailLedger
	Reserved string             // the ledger's reserved prefix
	Failover *identity.Failover // nil if no reachable member knows of a failover
	Skipped  []error            // an ErrKeyWithheld for each member that was not asked for the failover

	client  *client.Client
	dial    Dial
	members []client.Member
}

// Contact is a node that has reported its rejoin state.
type Contact struct {
	recovery.RejoinState
	client *client.Client
}

// QueryNode queries one node for its rejoin state.
func QueryNode(ctx context.Context, dial Dial, addr string) (c *Contact, err error) {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	for _, former := range []bool{false, true} {
		to, dialErr := dial(addr, former)
		if dialErr != nil {
			return nil, dialErr
		}
		if c, err = queryState(ctx, to); !client.IsCode(err, client.CodeUnauthenticated) {
			return c, err
		}
	}
	return nil, fmt.Errorf("%w; a fenced member does not know access keys created after the failover; "+
		"pass an older access key with --former-key-from", err)
}

func queryState(ctx context.Context, to *client.Client) (*Contact, error) {
	b, err := to.Document(ctx, "/v1/admin/failback")
	if err != nil {
		return nil, err
	}
	c := &Contact{client: to}
	return c, json.Unmarshal(b, &c.RejoinState)
}

// Source returns the source of the node's tail from a former cluster.
func (c *Contact) Source(cluster string) recovery.TailSource {
	return func(ctx context.Context, from uint64) (io.ReadCloser, error) {
		return c.client.Tail(ctx, cluster, from)
	}
}

// MissedFailover returns the last failover that excluded this node. present is the ID of the
// surviving cluster, or empty if unknown.
func (c *Contact) MissedFailover(present string) (*identity.Failover, error) {
	switch {
	case c.Fenced != nil:
		return c.Fenced, nil
	case present != "" && c.ClusterID != present:
		return nil, errors.New("the node is not fenced yet; it must contact a surviving member to learn of the failover")
	case c.Failover != nil && slices.Contains(c.Tails, c.Failover.Former):
		return c.Failover, nil
	}
	return nil, errors.New("the node is not fenced, and has saved no tail")
}

// Inspect queries the cluster for the failover that created it. If c reaches a fenced node, Inspect
// continues with the surviving cluster.
func Inspect(ctx context.Context, c *client.Client, dial Dial) (*Survey, error) {
	first, err := queryState(ctx, c)
	if err != nil {
		return nil, err
	}
	if first.Fenced != nil {
		if first, err = findSurvivor(ctx, dial, first); err != nil {
			return nil, err
		}
		c = first.client
	}
	// a linearizable read, so that the status is not from a lagging member
	if _, _, err := c.ConsistencyProof(ctx, 0, 0); err != nil {
		return nil, err
	}
	status, err := c.Status(ctx)
	if err != nil {
		return nil, err
	}
	if status.ClusterID != first.ClusterID {
		return nil, errors.New("the endpoints belong to two clusters; name only members of the surviving one")
	}
	s := &Survey{Reserved: first.Reserved, Failover: first.Failover, client: c, dial: dial, members: status.Members}
	s.Ledger = recovery.TailLedger{ID: first.LedgerID, ClusterID: first.ClusterID, Size: status.TreeSize, RootAt: s.rootAt}
	for _, m := range s.members { // a member that joined later does not know
		if s.Failover == nil && m.NodeID != first.NodeID {
			if other, err := QueryNode(ctx, dial, m.HTTPAddr); err == nil && other.ClusterID == first.ClusterID {
				s.Failover = other.Failover
			} else if errors.Is(err, ErrKeyWithheld) {
				s.Skipped = append(s.Skipped, err)
			}
		}
	}
	if s.Failover != nil && s.Failover.Cluster != first.ClusterID { // the cluster has been recovered since
		s.Failover = nil
	}
	return s, nil
}

// findSurvivor returns a member of the cluster that excluded the fenced node.
func findSurvivor(ctx context.Context, dial Dial, fenced *Contact) (*Contact, error) {
	for _, m := range fenced.Fenced.Members {
		if c, err := QueryNode(ctx, dial, m.HTTPAddr); err == nil && c.ClusterID == fenced.Fenced.Cluster && c.Fenced == nil {
			return c, nil
		}
	}
	return nil, fmt.Errorf("node %d is fenced; use --endpoint to name a member of the surviving cluster in region %s", fenced.NodeID,
		fenced.Fenced.Region)
}

// Client returns a client for the surviving cluster.
func (s *Survey) Client() *client.Client { return s.client }

func (s *Survey) rootAt(ctx context.Context, size uint64) (merkle.Hash, error) {
	root, _, err := s.client.ConsistencyProof(ctx, size, size)
	return root, err
}

// Lost is a member that the failover excluded.
type Lost struct {
	identity.RegionMember
	Contact *Contact           // nil if it is unreachable
	Tail    recovery.FoundTail // valid unless Err is set
	Err     error
}

// QueryLost concurrently queries the excluded members for their tails, skipping the IDs in without.
func (s *Survey) QueryLost(ctx context.Context, without []uint64) (all []*Lost) {
	var asked sync.WaitGroup
	for _, m := range s.Failover.Lost {
		if !slices.Contains(without, m.NodeID) {
			l := &Lost{RegionMember: m}
			all = append(all, l)
			asked.Go(func() { l.Err = s.queryTail(ctx, l) })
		}
	}
	asked.Wait()
	return all
}

func (s *Survey) queryTail(ctx context.Context, l *Lost) error {
	c, err := QueryNode(ctx, s.dial, l.HTTPAddr)
	if now := findMember(s.members, l.NodeID); err != nil && now != nil && now.HTTPAddr != l.HTTPAddr {
		c, err = QueryNode(ctx, s.dial, now.HTTPAddr)
	}
	if err != nil {
		return err
	}
	if c.NodeID != l.NodeID || c.LedgerID != s.Ledger.ID {
		return fmt.Errorf("the node at %s is node %d of ledger %s", l.HTTPAddr, c.NodeID, c.LedgerID)
	}
	l.Contact = c
	if _, err := c.MissedFailover(s.Ledger.ClusterID); err != nil {
		return err
	}
	l.Tail, err = recovery.SeekTails(ctx, c.Source(s.Failover.Former), s.Ledger, s.Failover.Size)
	return err
}

func findMember(members []client.Member, id uint64) *client.Member {
	if i := slices.IndexFunc(members, func(m client.Member) bool { return m.NodeID == id }); i >= 0 {
		return &members[i]
	}
	return nil
}

// Survivors returns the members of a former cluster that survived its failover, if known.
func (s *Survey) Survivors(former string) (ids []uint64) {
	if s.Failover != nil && s.Failover.Former == former {
		for _, m := range s.Failover.Members {
			ids = append(ids, m.NodeID)
		}
	}
	return ids
}
