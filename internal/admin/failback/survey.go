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
	"github.com/scribe-ledger/scribe/internal/base/dial"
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
	Reserved string               // the ledger's reserved prefix
	Failover *identity.Failover   // nil if no reachable member knows of a failover
	Earlier  []*identity.Failover // the failovers before Failover, newest first
	Skipped  []error              // an ErrKeyWithheld for each member that was not asked for the failover

	client  *client.Client
	dial    Dial
	members []client.Member
	known   []*identity.Failover // every failover that a node has reported
	// recoveries holds every recovery that a node has reported. They are part of the chain of
	// failovers only after IncludeRecoveries.
	recoveries           []*identity.Failover
	hasRecoveriesInChain bool
	located              []*Contact          // the nodes passed to Locate
	moved                []map[uint64]string // the addresses that each queried node has reported
	returned             []uint64            // the lost members that have returned, even if removed since
}

// Contact is a node that has reported its rejoin state.
type Contact struct {
	recovery.RejoinState
	client *client.Client
	addr   string // the address at which it responded
}

// QueryNode queries one node for its rejoin state.
func QueryNode(ctx context.Context, connect Dial, addr string) (c *Contact, err error) {
	ctx, cancel := dial.WithTimeout(ctx, queryTimeout)
	defer cancel()
	for _, former := range []bool{false, true} {
		to, dialErr := connect(addr, former)
		if dialErr != nil {
			return nil, dialErr
		}
		if c, err = queryState(ctx, to); err == nil {
			c.addr = addr
		}
		if !client.IsCode(err, client.CodeUnauthenticated) {
			return c, err
		}
	}
	return nil, fmt.Errorf("%w; a fenced member accepts the survivors' admin keys, except those changed on its own side; "+
		"if either side runs an older version, pass an access key from before the failover with --former-access-key-file", err)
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
	}
	for _, f := range append([]*identity.Failover{c.Failover}, c.Earlier...) {
		if f != nil && slices.Contains(c.Tails, f.Former) {
			return f, nil
		}
	}
	return nil, errors.New("the node is not fenced, and has saved no tail")
}

// Inspect queries the cluster for the failovers that led to it. If c reaches a fenced node, Inspect
// continues with the surviving cluster.
func Inspect(ctx context.Context, c *client.Client, connect Dial) (*Survey, error) {
	first, err := queryState(ctx, c)
	if err != nil {
		return nil, err
	}
	var fenced *Contact
	if first.Fenced != nil {
		fenced = first
		if first, err = findSurvivor(ctx, connect, first); err != nil {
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
	s := &Survey{Reserved: first.Reserved, client: c, dial: connect, members: status.Members}
	s.Ledger = recovery.TailLedger{ID: first.LedgerID, ClusterID: first.ClusterID, Size: status.TreeSize, RootAt: s.rootAt}
	s.learnFailovers(ctx, first)
	if fenced != nil && fenced.HTTPAddr != "" {
		_ = s.Locate(ctx, fenced.HTTPAddr) // QueryLost reports the member if it cannot be reached
	}
	return s, nil
}

// learnFailovers collects the failovers that led to the cluster, and the new addresses of their
// lost members. It queries all members, unless the node given as first has survived every failover.
func (s *Survey) learnFailovers(ctx context.Context, first *Contact) {
	s.addFailovers(first)
	if chain := s.Failovers(); len(chain) > 0 && chain[0].Former == s.Ledger.ID &&
		findListed(chain[0].Members, first.NodeID) != nil && !wasLost(first.NodeID, chain) {
		return
	}
	contacts, errs := make([]*Contact, len(s.members)), make([]error, len(s.members))
	var asked sync.WaitGroup
	for i, m := range s.members {
		if m.NodeID != first.NodeID {
			asked.Go(func() { contacts[i], errs[i] = QueryNode(ctx, s.dial, m.HTTPAddr) })
		}
	}
	asked.Wait()
	for i, c := range contacts {
		if errors.Is(errs[i], ErrKeyWithheld) {
			s.Skipped = append(s.Skipped, errs[i])
		} else if c != nil && errs[i] == nil {
			s.addFailovers(c)
		}
	}
}

// addFailovers extends the chain of failovers with those that a node knows of, and notes the
// addresses that were announced to it.
func (s *Survey) addFailovers(c *Contact) {
	if c.LedgerID != s.Ledger.ID {
		return
	}
	for _, f := range slices.Concat([]*identity.Failover{c.Failover, c.Fenced}, c.Earlier, c.Recoveries) {
		switch {
		case f == nil:
		case f.IsReversal():
			// A void failover has changed no role.
		case f.IsRestore():
			// A restore lists no members that could be asked for their tails.
		case f.IsRecovery:
			s.recoveries = append(s.recoveries, f)
		default:
			s.known = append(s.known, f)
		}
	}
	s.moved = append(s.moved, c.Moved)
	if c.ClusterID == s.Ledger.ClusterID {
		s.returned = append(s.returned, c.Returned...)
	}
	s.buildChain()
}

// IncludeRecoveries makes the survey treat recoveries like failovers. That suits a search for tails,
// but not a failback: the members that a recovery has fenced join again with empty directories.
func (s *Survey) IncludeRecoveries() {
	s.hasRecoveriesInChain = true
	s.buildChain()
}

// buildChain sets Failover and Earlier to the known steps that lead to the surviving cluster.
func (s *Survey) buildChain() {
	known := s.known
	if s.hasRecoveriesInChain {
		known = slices.Concat(known, s.recoveries)
	}
	s.Failover, s.Earlier = nil, nil
	for cluster := s.Ledger.ClusterID; len(s.Earlier) < len(known); {
		at := slices.IndexFunc(known, func(f *identity.Failover) bool { return f.Cluster == cluster })
		if at < 0 {
			break
		}
		cluster = known[at].Former
		if s.Failover == nil {
			s.Failover = known[at]
		} else {
			s.Earlier = append(s.Earlier, known[at])
		}
	}
}

// Failovers returns the failovers that led to the cluster, oldest first.
func (s *Survey) Failovers() []*identity.Failover {
	if s.Failover == nil {
		return nil
	}
	chain := append([]*identity.Failover{s.Failover}, s.Earlier...)
	slices.Reverse(chain)
	return chain
}

// maxHops limits how many fenced nodes findSurvivor passes through.
const maxHops = 16

// findSurvivor returns a member of the cluster that excluded the fenced node, or of a successor of
// that cluster.
func findSurvivor(ctx context.Context, connect Dial, fenced *Contact) (*Contact, error) {
	for f, hops := fenced.Fenced, 0; f != nil && hops < maxHops; hops++ {
		var next *identity.Failover
		for _, m := range f.Members {
			switch c, err := QueryNode(ctx, connect, m.HTTPAddr); {
			case err != nil || c.LedgerID != fenced.LedgerID:
			case c.Fenced == nil && c.hasSeen(f.Cluster):
				return c, nil
			case c.Fenced != nil && c.Fenced.Cluster != f.Cluster:
				next = c.Fenced
			}
		}
		f = next
	}
	where := ""
	if region := fenced.Fenced.Region; region != "" && !fenced.Fenced.IsRecovery {
		where = " in region " + region
	}
	return nil, fmt.Errorf("node %d is fenced; use --endpoint to name a member of the surviving cluster%s", fenced.NodeID, where)
}

// hasSeen reports whether the node belongs to cluster, or to a successor of it.
func (c *Contact) hasSeen(cluster string) bool {
	return c.ClusterID == cluster || slices.ContainsFunc(slices.Concat([]*identity.Failover{c.Failover}, c.Earlier, c.Recoveries),
		func(f *identity.Failover) bool { return f != nil && f.Former == cluster })
}

// Client returns a client for the surviving cluster.
func (s *Survey) Client() *client.Client { return s.client }

func (s *Survey) rootAt(ctx context.Context, size uint64) (merkle.Hash, error) {
	root, _, err := s.client.ConsistencyProof(ctx, size, size)
	return root, err
}

func findMember(members []client.Member, id uint64) *client.Member {
	if i := slices.IndexFunc(members, func(m client.Member) bool { return m.NodeID == id }); i >= 0 {
		return &members[i]
	}
	return nil
}
