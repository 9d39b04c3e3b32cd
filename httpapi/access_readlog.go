package httpapi

import (
	"net/http"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/readlog"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/prove"
)

// Code that encodes a value first calls noteSent. The noted seqs are recorded before the status line,
// and before each later chunk of a list or a watch, so no byte of a value precedes its event.

// A ReadEvent describes a response, or one chunk of a response, that carries values. The only fields
// that a client controls are the request ID and the traceparent. Secrets in those fields are redacted.
type ReadEvent = readlog.Event

// A ReadLog records who is sent which values. It must be safe for concurrent use. It may overwrite
// the Seqs of an event, but must not keep them.
type ReadLog interface {
	// Admit returns an error if Record is known to fail at the moment. It must not block.
	Admit() error
	// Record may block briefly. If it fails, the values are not sent.
	Record(ReadEvent) error
	// RecordReceipt records the values in the result of a write, which is sent in any case. It must
	// not block.
	RecordReceipt(ReadEvent)
}

// sentValues holds what a call has encoded, but not recorded yet.
type sentValues struct {
	seqs      [][2]uint64
	lastTime  int64 // of the newest entry
	isAll     bool
	isReceipt bool // the response is the result of an earlier write
}

func (s *sentValues) clear() { *s = sentValues{seqs: s.seqs[:0], isReceipt: s.isReceipt} }

// isReadLogged reports whether the values of the response must be recorded.
func (c *call) isReadLogged() bool {
	return c.req.opt.ReadLog != nil && c.req.Method != http.MethodHead
}

// noteSent notes that the response carries the value of e, or a part of it.
func (c *call) noteSent(e *ledger.Entry) {
	if !c.isReadLogged() {
		return
	}
	c.sent.lastTime = max(c.sent.lastTime, e.Time)
	if n := len(c.sent.seqs); n > 0 && c.sent.seqs[n-1][1]+1 == e.Seq {
		c.sent.seqs[n-1][1] = e.Seq
		return
	}
	c.sent.seqs = append(c.sent.seqs, [2]uint64{e.Seq, e.Seq})
}

// noteAllSent notes that the response is a copy of stored data, which is not sent entry by entry.
func (c *call) noteAllSent() {
	if !c.isReadLogged() {
		return
	}
	c.sent.isAll = true
	if size := c.backend.Reads.NextSeq(); size > 0 {
		c.sent.seqs = append(c.sent.seqs, [2]uint64{0, size - 1})
	}
	clock := c.backend.Status.Clock()
	c.sent.lastTime = max(time.Now().UnixMicro(), clock.Cluster.Add(clock.LedgerAhead()).UnixMicro())
}

// noteProofSent notes the values of p, in place of those of an earlier attempt. It omits the ledger's own
// records, such as the definition of an index, which even a proof without values needs.
func (c *call) noteProofSent(p *prove.StateProof) {
	if !c.isReadLogged() {
		return
	}
	c.sent.clear()
	values := p.Values // a subsequence of p.Puts
	for i := range p.Puts {
		e := &p.Puts[i]
		if len(values) == 0 || values[0].Seq != e.Seq {
			continue
		}
		values = values[1:]
		if !system.IsRecord(&e.Record) {
			c.noteSent(e)
		}
	}
}

// admitRead returns a problem if the read log is known to reject values.
func (c *call) admitRead() error {
	if !c.isReadLogged() {
		return nil
	}
	return readLogError(c.req.opt.ReadLog.Admit())
}

// recordSent passes the noted values to the read log. After an error, they must not be sent.
func (c *call) recordSent() error {
	if len(c.sent.seqs) == 0 && !c.sent.isAll {
		return nil
	}
	defer c.sent.clear()
	e := ReadEvent{Time: time.Now().UTC(), Address: c.req.clientAddr(), RequestID: access.Redact(string(c.req.id)),
		Origin: c.ownOrigin.find(c.plain), Route: c.req.route.path, All: c.sent.isAll, Seqs: c.sent.seqs,
		LastWritten: time.UnixMicro(c.sent.lastTime).UTC()}
	if c.auth.principal != nil {
		e.Principal = c.auth.principal.Name
	}
	if parent := c.req.Header.Get("Traceparent"); len(parent) <= maxTraceparent {
		e.Traceparent = access.Redact(parent)
	}
	if c.req.route.writes || c.sent.isReceipt {
		c.req.opt.ReadLog.RecordReceipt(e)
		return nil
	}
	return readLogError(c.req.opt.ReadLog.Record(e))
}

// readLogError returns the problem for an error of the read log, or nil.
func readLogError(err error) error {
	if err == nil {
		return nil
	}
	return &problem{status: http.StatusServiceUnavailable, code: codeReadLog, cause: err,
		detail: "this node cannot write its read log, so it sends no values; try again, or use another node"}
}

// ownOrigin finds the origin to which a backend's seqs belong.
type ownOrigin struct {
	confirmed atomic.Pointer[signingCluster] // saves a call of Status for each read
}

// A signingCluster is a backend whose own cluster has set its signing keys.
type signingCluster struct {
	backend *Backend
	id      string
}

// find returns "" until the ledger has a signing key of its own. Before that, a restored ledger may
// already reuse the seqs of the origin that it has inherited.
func (o *ownOrigin) find(b *Backend) string {
	state := b.Tree.Signing()
	if state == nil {
		return ""
	}
	known := o.confirmed.Load()
	if known != nil && known.backend == b && known.id == state.Cluster {
		return state.Origin
	}
	if !b.isArchive() && state.Inherited(b.Status.Status().ClusterID) {
		return ""
	}
	o.confirmed.Store(&signingCluster{b, state.Cluster})
	return state.Origin
}
