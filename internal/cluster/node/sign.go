package node

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	mathrand "math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/signer"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/sign"
)

// openSigner makes the daemon that has checkpoints signed.
func (n *Node) openSigner() {
	o := &n.opts
	var failover signer.Failover
	if f := n.identity.Failover; f != nil && f.Cluster == n.ClusterID() {
		failover = signer.Failover{Former: f.Former, Size: f.Size, Root: f.Root}
	}
	n.signer = signer.New(&signer.Host{
		NodeID: o.NodeID, ClusterID: n.ClusterID(), LedgerID: n.LedgerID(), Failover: failover,
		Now: o.Now, Logger: o.Logger, Registerer: o.Registerer, Manual: o.Manual, Heartbeat: o.Heartbeat,
		TimeOfDay:   n.timeOfDay,
		Random:      privateRandom(o),
		Ledger:      func() *ledger.Ledger { return n.ledger },
		Status:      n.status.Load,
		AppliedTerm: n.applier.term.Load,
		Published:   n.published,
		Reading:     n.reading,
		Incarnation: func() uint64 { return n.forwards.life },
		Confirm:     n.beginConfirming,
		Propose:     n.proposeSigned,
		Send:        func(to uint64, payload []byte) bool { return n.net().SendRequest(to, payload) },
		SendSecret:  n.sendSecret,
		Go:          n.goroutines.Go,
		Done:        n.ended,
		Fail:        n.fail,
	}, o.Signing)
}

// privateRandom is where private keys come from. Only a simulation has them follow from its seed.
func privateRandom(o *Options) io.Reader {
	if !o.Manual || o.Seed == 0 {
		return rand.Reader
	}
	var seed [32]byte
	draw := source(o)
	for i := range seed {
		seed[i] = byte(draw.Uint32())
	}
	return mathrand.NewChaCha8(seed)
}

// sendSecret gives a private key to a network that has a way for it: one on which nobody can read along, to a member that has proven who
// it is. Others have no SendSecret.
func (n *Node) sendSecret(to uint64, payload []byte) bool {
	net, ok := n.net().(interface {
		SendSecret(to uint64, payload []byte) bool
	})
	return ok && net.SendSecret(to, payload)
}

// ReceiveSecret takes what a peer has sent by SendSecret. The payload belongs to the node.
func (n *Node) ReceiveSecret(from uint64, payload []byte) {
	if n.restoring.Load() || !n.isMember(from) {
		return
	}
	if err := n.signer.TakeSecret(from, payload); err != nil {
		n.metrics.badRequests.Inc()
		n.opts.Logger.Warn("a peer has sent a key that is none", "from", from)
	}
}

func (n *Node) isMember(id uint64) bool {
	_, ok := n.status.Load().Members.Get(id)
	return ok
}

// SignStep does what there is to do for the next signed checkpoint.
func (n *Node) SignStep() (worked bool, err error) {
	if err := n.Err(); err != nil {
		return false, err
	}
	return !n.restoring.Load() && !n.failover.Halted() && n.signer.Step(), nil
}

// runSigner is the goroutine of the daemon that has checkpoints signed.
func (n *Node) runSigner() {
	defer n.goroutines.Done()
	n.repeatSteps(n.SignStep, n.signer.Woken(), func() time.Duration {
		if n.failover.Halted() {
			return time.Second // the pause of the last step may be a very short one
		}
		return n.signer.Wait()
	})
}

// Covering returns the newest signed checkpoint that is shown, once it covers the ledger's first size entries. If need be it has one
// signed, for which it waits a second at most; while nobody can sign it does not wait. Errors: sign.ErrNoSigner, merkle.ErrRange when
// this node has fewer entries, *Unavailable.
func (n *Node) Covering(ctx context.Context, size uint64) (sign.Signed, error) {
	if err := n.canSign(); err != nil {
		return sign.Signed{}, err
	}
	return n.signer.Covering(ctx, size)
}

// BeginCovering is Covering without the wait, for the owner of a node in manual mode. A zero deadline is none.
func (n *Node) BeginCovering(size uint64, deadline time.Time) *signer.Pending {
	return n.signer.Begin(size, deadline)
}

// SigningStatus says how this node sees the ledger's signatures. It waits for nothing.
func (n *Node) SigningStatus() nodeapi.SigningStatus { return n.signer.Status() }

func (n *Node) canSign() error {
	switch {
	case n.failover.Halted():
		return &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: n.failover.Fault()}
	case n.restoring.Load():
		return &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "this node rebuilds its state"}
	case n.Err() != nil:
		return &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "this node has failed"}
	}
	return nil
}

// signed are the commands of the signer that the raft loop is to propose, beside the writes that wait: these may wait for the flusher.
type signed struct {
	mu       sync.Mutex
	commands [][]byte
}

// maxSigned bounds signed.commands. The signer makes a new one when one is lost.
const maxSigned = 8

// proposeSigned puts a command of the signer on its way into the log.
func (n *Node) proposeSigned(data []byte) error {
	if n.status.Load().Role != raft.Leader {
		p := newProposal(data)
		p.deadline = n.now() + instant(time.Duration(2*n.opts.ElectionTicks)*n.opts.Heartbeat)
		return n.begin(p)
	}
	n.signed.mu.Lock()
	defer n.signed.mu.Unlock()
	if len(n.signed.commands) >= maxSigned {
		return &nodeapi.Unavailable{Reason: nodeapi.Overloaded, Detail: "the log takes no more signatures now"}
	}
	n.signed.commands = append(n.signed.commands, data)
	wake(n.wake)
	return nil
}

// proposeSignatures proposes what the signer has for the log. What this node may not propose now is dropped. For the raft loop.
func (n *Node) proposeSignatures() error {
	n.signed.mu.Lock()
	defer n.signed.mu.Unlock()
	for len(n.signed.commands) > 0 {
		data := n.signed.commands[0]
		if command.NeedsLevel(data) <= n.core.Status().Members.Level {
			err := n.propose([]*proposal{{data: data, want: &ledger.WantKey{Kind: command.KindSigned}}})
			if errors.Is(err, raft.ErrOverloaded) {
				return nil // it is tried again
			}
			if err != nil && !errors.Is(err, raft.ErrNotLeader) {
				return err
			}
		}
		n.signed.commands = n.signed.commands[1:]
	}
	return nil
}

// Generation grows with each fail-over (sign.State.Generation). It is 0 in a ledger without regions.
func (n *Node) Generation() uint64 {
	generation := n.ledger.Signing().Generation(n.ClusterID())
	if generation == 0 || !slices.ContainsFunc(n.status.Load().Members.Members, func(m raft.Member) bool { return m.Region != "" }) {
		return 0
	}
	return generation
}
