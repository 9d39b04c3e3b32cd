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

// askTimeout is how long a member has to say how it stands.
const askTimeout = 5 * time.Second

// Dial returns a client of the node at an HTTP address. With former it shows the key that the former cluster knows.
type Dial func(addr string, former bool) (*client.Client, error)

// Survey is the cluster that has gone on.
type Survey struct {
	Ledger   recovery.TailLedger
	Reserved string             // the ledger's reserved prefix
	Failover *identity.Failover // nil if no member that answers knows of one

	client  *client.Client
	dial    Dial
	members []client.Member
}

// Contact is a node that has said how it stands.
type Contact struct {
	recovery.RejoinState
	client *client.Client
}

// Ask asks one node.
func Ask(ctx context.Context, dial Dial, addr string) (c *Contact, err error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	for _, former := range []bool{false, true} {
		to, dialErr := dial(addr, former)
		if dialErr != nil {
			return nil, dialErr
		}
		if c, err = ask(ctx, to); !client.IsCode(err, client.CodeUnauthenticated) {
			return c, err
		}
	}
	return nil, fmt.Errorf("%w; a fenced member knows no key from after the fail-over: give an older one by --former-key-from", err)
}

func ask(ctx context.Context, to *client.Client) (*Contact, error) {
	b, err := to.Document(ctx, "/v1/admin/failback")
	if err != nil {
		return nil, err
	}
	c := &Contact{client: to}
	return c, json.Unmarshal(b, &c.RejoinState)
}

// Source is the node's tail of a former cluster.
func (c *Contact) Source(cluster string) recovery.TailSource {
	return func(ctx context.Context, from uint64) (io.ReadCloser, error) {
		return c.client.Tail(ctx, cluster, from)
	}
}

// Left is the last fail-over that went on without this node. present is the cluster that has gone on; empty if that is not known.
func (c *Contact) Left(present string) (*identity.Failover, error) {
	switch {
	case c.Fenced != nil:
		return c.Fenced, nil
	case present != "" && c.ClusterID != present:
		return nil, errors.New("it is not fenced yet; a member learns of a fail-over when it reaches one that has gone on")
	case c.Failover != nil && slices.Contains(c.Tails, c.Failover.Former):
		return c.Failover, nil
	}
	return nil, errors.New("it is not fenced, and has saved no tail")
}

// Look asks the cluster which fail-over it came of. A fenced endpoint leads to the cluster that has gone on.
func Look(ctx context.Context, c *client.Client, dial Dial) (*Survey, error) {
	first, err := ask(ctx, c)
	if err != nil {
		return nil, err
	}
	if first.Fenced != nil {
		if first, err = successor(ctx, dial, first); err != nil {
			return nil, err
		}
		c = first.client
	}
	if _, _, err := c.ConsistencyProof(ctx, 0, 0); err != nil { // a confirmed read, so that the status is not of a member that lags
		return nil, err
	}
	status, err := c.Status(ctx)
	if err != nil {
		return nil, err
	}
	if status.ClusterID != first.ClusterID {
		return nil, errors.New("the endpoints are of two clusters; name only members of the one that has gone on")
	}
	s := &Survey{Reserved: first.Reserved, Failover: first.Failover, client: c, dial: dial, members: status.Members}
	s.Ledger = recovery.TailLedger{ID: first.LedgerID, ClusterID: first.ClusterID, Size: status.TreeSize, RootAt: s.rootAt}
	for _, m := range s.members { // one that has joined since does not know
		if s.Failover == nil && m.NodeID != first.NodeID {
			if other, err := Ask(ctx, dial, m.HTTPAddr); err == nil && other.ClusterID == first.ClusterID {
				s.Failover = other.Failover
			}
		}
	}
	if s.Failover != nil && s.Failover.Cluster != first.ClusterID { // it was recovered since
		s.Failover = nil
	}
	return s, nil
}

// successor is a member of the cluster that has gone on without a fenced one.
func successor(ctx context.Context, dial Dial, fenced *Contact) (*Contact, error) {
	for _, m := range fenced.Fenced.Members {
		if c, err := Ask(ctx, dial, m.HTTPAddr); err == nil && c.ClusterID == fenced.Fenced.Cluster && c.Fenced == nil {
			return c, nil
		}
	}
	return nil, fmt.Errorf("node %d is fenced; name a member of the cluster that has gone on in region %s by --endpoint", fenced.NodeID,
		fenced.Fenced.Region)
}

// Client reaches the cluster that has gone on.
func (s *Survey) Client() *client.Client { return s.client }

func (s *Survey) rootAt(ctx context.Context, size uint64) (merkle.Hash, error) {
	root, _, err := s.client.ConsistencyProof(ctx, size, size)
	return root, err
}

// Lost is a member that the fail-over has left behind.
type Lost struct {
	identity.RegionMember
	Contact *Contact           // nil if it does not answer
	Tail    recovery.FoundTail // unless Err is set
	Err     error
}

// AskLost asks the members that the fail-over has left behind for their tails, all at once, but for those of some ids.
func (s *Survey) AskLost(ctx context.Context, without []uint64) (all []*Lost) {
	var asked sync.WaitGroup
	for _, m := range s.Failover.Lost {
		if !slices.Contains(without, m.NodeID) {
			l := &Lost{RegionMember: m}
			all = append(all, l)
			asked.Go(func() { l.Err = s.askLost(ctx, l) })
		}
	}
	asked.Wait()
	return all
}

func (s *Survey) askLost(ctx context.Context, l *Lost) error {
	c, err := Ask(ctx, s.dial, l.HTTPAddr)
	if now := find(s.members, l.NodeID); err != nil && now != nil && now.HTTPAddr != l.HTTPAddr {
		c, err = Ask(ctx, s.dial, now.HTTPAddr)
	}
	if err != nil {
		return err
	}
	if c.NodeID != l.NodeID || c.LedgerID != s.Ledger.ID {
		return fmt.Errorf("at %s there is node %d of ledger %s", l.HTTPAddr, c.NodeID, c.LedgerID)
	}
	l.Contact = c
	if _, err := c.Left(s.Ledger.ClusterID); err != nil {
		return err
	}
	l.Tail, err = recovery.SeekTails(ctx, c.Source(s.Failover.Former), s.Ledger, s.Failover.Size)
	return err
}

func find(members []client.Member, id uint64) *client.Member {
	if i := slices.IndexFunc(members, func(m client.Member) bool { return m.NodeID == id }); i >= 0 {
		return &members[i]
	}
	return nil
}

// Survivors are the members of a former cluster that went on, as far as that is known.
func (s *Survey) Survivors(former string) (ids []uint64) {
	if s.Failover != nil && s.Failover.Former == former {
		for _, m := range s.Failover.Members {
			ids = append(ids, m.NodeID)
		}
	}
	return ids
}
