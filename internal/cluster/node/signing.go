package node

import (
	"context"
	cryptorand "crypto/rand"
	"io"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/internal/security/signer"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/sign"
)

// Covering returns the newest visible signed checkpoint, once it covers the ledger's first size
// entries. If necessary, it requests a signature and waits up to Options.Signing.Timeout for it. It
// does not wait while no member can sign.
//
// It returns sign.ErrNoSigner, merkle.ErrRange if this node has fewer than size entries, or a
// *nodeapi.Unavailable.
func (n *Node) Covering(ctx context.Context, size uint64) (sign.Signed, error) {
	if err := n.health.checkDaemonsAvailable(); err != nil {
		return sign.Signed{}, err
	}
	return n.signer.Covering(ctx, size)
}

// RecordAudit stores a valid confirmation on a quorum, unless the ledger has one that covers as much.
func (n *Node) RecordAudit(ctx context.Context, a sign.Audit) error {
	data, err := command.EncodeAudit(a)
	if s := n.ledger.Signing(); err == nil && s.WithAudit(a) != s {
		_, err = n.submitter.submit(ctx, newProposal(data))
	}
	return err
}

// SigningKeys is like [signer.Daemon.SigningKeys].
func (n *Node) SigningKeys() []*sign.Key { return n.signer.SigningKeys() }

// CountWaitingWrites is like [signer.Daemon.CountWaitingWrites].
func (n *Node) CountWaitingWrites(writes uint64) { n.signer.CountWaitingWrites(writes) }

// BeginCovering is the non-blocking form of Covering, for manual mode. A zero deadline means no
// deadline.
func (d Driver) BeginCovering(size uint64, deadline time.Time) *signer.Pending {
	return d.n.signer.Begin(size, deadline)
}

// ArchiveCheckpoint returns a checkpoint that covers exactly the first size entries. It waits for a
// member to sign the checkpoint, and returns an unsigned checkpoint if that wait times out.
func (n *Node) ArchiveCheckpoint(ctx context.Context, size uint64) (string, error) {
	return n.signer.ForArchive(ctx, size)
}

// SigningStatus returns this node's view of the ledger's signatures. It never blocks.
func (n *Node) SigningStatus() nodeapi.SigningStatus {
	s := n.signer.Status()
	s.Holders = n.keyHolders.status()
	return s
}

// Staleness returns the age of this node's state. It never blocks.
func (n *Node) Staleness() clock.Staleness {
	age := n.signer.Staleness()
	age.Known = age.Known && n.health.checkDaemonsAvailable() == nil
	return age
}

// SignedTime returns the newest signed time that a checkpoint of size entries covers.
func (n *Node) SignedTime(size uint64) clock.SignedTime { return n.signer.SignedTime(size) }

// UseKeys replaces the node's private signing keys with the keys returned by the function read.
// Call it when the stored keys have been changed externally. Options.Signing.Store is not called
// while read runs.
func (n *Node) UseKeys(read func(had []*sign.Key) []*sign.Key) { n.signer.ReloadKeys(read) }

// signingKeyRandom returns the source of randomness for private signing keys. It is derived from
// the seed only in a simulation.
func signingKeyRandom(o *Options) io.Reader {
	if !o.Manual || o.Seed == 0 {
		return cryptorand.Reader
	}
	var seed [32]byte
	rng := newRand(o)
	for i := range seed {
		seed[i] = byte(rng.Uint32())
	}
	return rand.NewChaCha8(seed)
}

// maxQueuedSignatures limits a signatureQueue. The signer recreates a command that is lost.
const maxQueuedSignatures = 8

// signatureQueue holds the signer's commands until the leader's raft loop proposes them. They
// bypass the proposalQueue, which may be blocked by the flusher.
type signatureQueue struct {
	opts      *Options
	status    *atomic.Pointer[raft.Status]
	clock     *clusterClock
	submitter *submitter
	inbox     *inbox

	mu       sync.Mutex
	commands [][]byte // guarded by mu; added by the signer, removed by the raft loop
}

// submit queues a command from the signer. On a follower, the command is forwarded like a write.
func (q *signatureQueue) submit(data []byte) error {
	if q.status.Load().Role != raft.Leader {
		p := newProposal(data)
		p.deadline = q.clock.now() + instant(time.Duration(2*q.opts.ElectionTicks)*q.opts.Heartbeat)
		return q.submitter.enqueue(p)
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.commands) >= maxQueuedSignatures {
		return &nodeapi.Unavailable{Reason: nodeapi.Overloaded, Detail: "too many signatures are queued for the log"}
	}
	q.commands = append(q.commands, data)
	q.inbox.wake()
	return nil
}
