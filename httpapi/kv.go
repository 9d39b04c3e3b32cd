package httpapi

import (
	"crypto/sha256"
	"net/http"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// defaultContentType is what an empty stored content type reads back as.
const defaultContentType = "application/octet-stream"

// getKV answers GET and HEAD of a key.
func (h kvHandler) getKey(c *call) error {
	key, q, sel, err := c.parseVersionRequest()
	if err != nil {
		return err
	}
	if err := c.read.awaitConsistency(&q); err != nil {
		return err
	}
	if sel.Kind == ledger.AsOfTime {
		if newest, err := c.read.meansNewest(sel.Time); err != nil {
			return err
		} else if newest {
			sel = ledger.Selector{}
		}
	}
	e, err := h.backend.Peek(key, sel)
	if err != nil {
		return c.read.explainNotFound(key, sel, err)
	}
	if err := h.addProofHeaders(c, &q, key, e.Seq); err != nil {
		return err
	}
	header := c.req.Header
	if conditional(header) {
		notModified, err := evaluate(header, e)
		if err != nil {
			return err
		}
		if notModified {
			c.resp.addVersionHeaders(e)
			c.resp.send(http.StatusNotModified, nil)
			return nil
		}
	}
	size := int(e.ValueSize)
	part := request.ByteRange{Length: size}
	// RFC 9110 §14.2: Range is defined for GET alone.
	if field := header["Range"]; len(field) == 1 && c.req.Method == http.MethodGet && request.RangeApplies(header["If-Range"], e.Seq) {
		var ok bool
		if part, ok = request.PickRange(field[0], size); !ok {
			return &problem{status: http.StatusRequestedRangeNotSatisfiable, code: codeRange, size: size,
				detail: "the value has " + strconv.Itoa(size) + " bytes"}
		}
	}
	return h.sendValue(c, e, part)
}

// sendValue sends a version's value, or the part of it that was asked for. A large one is never held as a whole.
func (h kvHandler) sendValue(c *call, e *ledger.Entry, part request.ByteRange) error {
	large := e.Value == nil && part.Length > 0 || len(e.Value) > wholeBytes
	if large && c.req.Method != http.MethodHead {
		return h.streamValue(c, e, part)
	}
	if c.req.Method != http.MethodHead && part.Length > smallBytes {
		if err := c.usage.reserveMemory(part.Length); err != nil {
			return err
		}
	}
	c.resp.writeHeader(c.resp.addValueHeaders(e, part))
	if c.req.Method != http.MethodHead {
		_, _ = c.resp.Write(e.Value[part.From : part.From+part.Length])
	}
	return nil
}

// active says that a browser may run what is in a document of this type: HTML, and everything that is XML. Such a value
// is sandboxed, as it must not act with the rights of this origin, where the admin routes are. Other types are shown or
// saved, and nosniff keeps them from being taken for these.
func active(contentType string) bool {
	return containsFold(contentType, "html") || containsFold(contentType, "xml")
}

// containsFold says that s has part in it, in upper or lower case.
func containsFold(s, part string) bool {
	for i := 0; i+len(part) <= len(s); i++ {
		if strings.EqualFold(s[i:i+len(part)], part) {
			return true
		}
	}
	return false
}

// versionHeaders names the version that is answered.
func (rw *responseWriter) addVersionHeaders(e *ledger.Entry) {
	rw.head.addETag(e.Seq)
	rw.head.addUint("X-Scribe-Seq", e.Seq)
	rw.head.addTime("X-Scribe-Time", e.Time)
	rw.head.addDate("Last-Modified", min(e.Time, rw.req.start.UnixMicro())) // never later than Date (RFC 9110 §8.8.2.1)
	// Without this a cache may guess a lifetime from Last-Modified, and answer reads that we promised to be current.
	rw.w.Header()["Cache-Control"] = rw.fixed.noCache
}

// valueSum is the value's SHA-256, computed where the entry does not carry it. The entry may be shared with other
// readers, so it is not stored there.
func valueSum(e *ledger.Entry) merkle.Hash {
	if e.ValueHash == (merkle.Hash{}) {
		return sha256.Sum256(e.Value)
	}
	return e.ValueHash
}

// single is a command of one operation with its list in one piece.
type single struct {
	cmd    ledger.Command
	ops    [1]ledger.WriteOp
	proven bool // the answer has a proof
}

// putKV answers PUT of a key.
func (h kvHandler) putKey(c *call) error {
	s, err := h.prepareWrite(c, tlog.OpPut)
	if err != nil {
		c.body.unread = c.req.ContentLength != 0
		return err
	}
	op := &s.ops[0]
	op.Value, err = c.body.readAll(h.opt.MaxValueBytes, h.opt.limits().ValueTooLarge)
	if err != nil {
		return err
	}
	c.req.setRequestHash(&s.cmd, op.Key, op.Value)
	rc, err := h.commitCommand(c, &s.cmd)
	if err != nil {
		return err
	}
	c.resp.addReceiptHeaders(&rc)
	c.resp.head.buf = append(append(c.resp.head.buf, pathPrefix(c.req.Header)...), "/v1/kv/"...)
	c.resp.head.buf = appendEscapedKey(c.resp.head.buf, op.Key)
	c.resp.head.buf = append(c.resp.head.buf, "?seq="...)
	c.resp.head.addUint("Location", rc.FirstSeq)
	c.resp.out = appendReceipt(c.resp.out[:0], &rc, s.cmd.Principal, op.Key, len(op.Value))
	if s.proven {
		c.resp.out = h.appendEntryProof(c, c.resp.out, op.Key, rc.FirstSeq)
	}
	c.resp.sendJSON(http.StatusCreated, c.resp.out)
	return nil
}

// deleteKV answers DELETE of a key. A body, if there is one, means nothing and is not read.
func (h kvHandler) deleteKey(c *call) error {
	s, err := h.prepareWrite(c, tlog.OpDelete)
	if err != nil {
		return err
	}
	c.req.setRequestHash(&s.cmd, s.ops[0].Key, nil)
	rc, err := h.commitCommand(c, &s.cmd)
	if err != nil {
		return err
	}
	c.resp.addReceiptHeaders(&rc)
	c.resp.out = appendReceipt(c.resp.out[:0], &rc, s.cmd.Principal, s.ops[0].Key, 0)
	if s.proven {
		c.resp.out = h.appendEntryProof(c, c.resp.out, s.ops[0].Key, rc.FirstSeq)
	}
	c.resp.sendJSON(http.StatusOK, c.resp.out)
	return nil
}

// prepareWrite reads all of a put or delete but its body.
func (h kvHandler) prepareWrite(c *call, op tlog.Op) (*single, error) {
	// The key is the command's to keep, so it is not decoded into scratch space.
	most := ledger.MaxKeyBytes
	if op == tlog.OpPut {
		most = h.opt.MaxKeyBytes
	}
	key, err := decodeKey(make([]byte, 0, len(c.req.rawKey)), c.req.rawKey, most)
	if err != nil {
		return nil, err
	}
	if err := c.auth.checkWritable(key); err != nil {
		return nil, err // before there is a body to read
	}
	q, err := c.req.parseQuery()
	if err != nil {
		return nil, err
	}
	proven, err := q.awaitsCheckpoint()
	if err != nil {
		return nil, err
	}
	header := c.req.Header
	if len(header["Content-Range"]) > 0 {
		return nil, badRequest("a value is written as a whole; Content-Range is refused") // RFC 9110 §14.5
	}
	conds, err := c.req.parseConditions()
	if err != nil {
		return nil, err
	}
	s := &single{proven: proven}
	s.ops[0] = ledger.WriteOp{Op: op, Key: key, Conditions: conds}
	s.cmd.Ops = s.ops[:]
	if err := h.addUnchangedCondition(c, s.cmd.Ops); err != nil {
		return nil, err
	}
	if op == tlog.OpPut {
		s.ops[0].ContentType = header.Get("Content-Type")
		if err := request.CheckContentType(s.ops[0].ContentType); err != nil {
			return nil, err
		}
	}
	s.cmd.IdempotencyKey, err = idempotencyKey(header)
	return s, err
}

// write hands the command to the node and waits for its commit.
func (h kvHandler) commitCommand(c *call, cmd *ledger.Command) (ledger.Receipt, error) {
	for i := range cmd.Ops {
		if err := c.auth.checkWritable(cmd.Ops[i].Key); err != nil {
			if c.req.route.batch {
				err = classify(err, false).atOp(i)
			}
			return ledger.Receipt{}, err
		}
	}
	c.auth.setPrincipal(cmd)
	return h.backend.Write(c.req.deadlineContext(), cmd)
}

// attribute says who stands behind a command.
func (az *authorization) setPrincipal(cmd *ledger.Command) {
	if az.principal != nil {
		cmd.Principal = az.principal.Name
		if cmd.IdempotencyKey != "" {
			cmd.IdempotencyKey = ledger.OwnedKey(az.principal.Name, cmd.IdempotencyKey)
		}
	}
}

func (rw *responseWriter) addReceiptHeaders(rc *ledger.Receipt) {
	rw.head.addETag(rc.FirstSeq)
	rw.head.addUint("X-Scribe-Seq", rc.FirstSeq)
}
