package httpapi

import (
	"crypto/sha256"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// defaultContentType is returned for values that were stored without a content type.
const defaultContentType = "application/octet-stream"

// getKey serves GET and HEAD for a key.
func (h kvHandler) getKey(c *call) error {
	key, q, sel, err := c.parseVersionRequest()
	if err != nil {
		return err
	}
	if c.subjects.asStored, err = q.getBool("stored"); err != nil {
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
	e, err := h.backend.Reads.Peek(key, sel)
	if c.auth.isIndexKey(key) {
		return hiddenIndexKey()
	}
	if err != nil {
		return c.read.explainNotFound(key, sel, err)
	}
	if err := h.addProofHeaders(c, &q, key, e.Seq); err != nil {
		return err
	}
	if c.subjects.applies(e) {
		if e, err = decryptVersion(c, e); err != nil {
			return err
		}
	}
	header := c.req.Header
	if hasPreconditions(header) {
		notModified, err := evaluatePreconditions(header, e)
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
	// RFC 9110 §14.2: Range is defined only for GET.
	if field := header["Range"]; len(field) == 1 && c.req.Method == http.MethodGet && request.RangeApplies(header["If-Range"], e.Seq) {
		var ok bool
		if part, ok = request.PickRange(field[0], size); !ok {
			return &problem{status: http.StatusRequestedRangeNotSatisfiable, code: codeRange, size: size,
				detail: "the value has " + strconv.Itoa(size) + " bytes"}
		}
	}
	return h.sendValue(c, e, part)
}

// sendValue sends the requested part of a version's value. Large values are streamed and never
// fully loaded, unless they had to be decrypted.
func (h kvHandler) sendValue(c *call, e *ledger.Entry, part request.ByteRange) error {
	c.noteSent(e)
	readsStored := c.req.Method != http.MethodHead && !c.resp.isDecrypted
	large := (e.Value == nil && part.Length > 0) || len(e.Value) > maxUnstreamedBytes
	if large && readsStored {
		return h.streamValue(c, e, part)
	}
	if readsStored && part.Length > smallBytes {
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

// isActiveContent reports whether a browser may run scripts in a document of this type. That is
// true of HTML, of all XML types including text/xsl and text/rdf, and of multipart types, whose
// parts have their own types. Such values are sandboxed so that they cannot act with the privileges
// of this origin, which also serves the console and the admin routes. Browsers display or download
// other types, and nosniff keeps them from being treated as HTML or XML.
func isActiveContent(contentType string) bool {
	switch contentType {
	case defaultContentType, "application/json", "text/plain":
		return false
	}
	return slices.ContainsFunc([]string{"html", "xml", "xsl", "rdf", "multipart"},
		func(part string) bool { return containsFold(contentType, part) })
}

// containsFold reports whether s contains part, ignoring case.
func containsFold(s, part string) bool {
	for i := 0; i+len(part) <= len(s); i++ {
		if strings.EqualFold(s[i:i+len(part)], part) {
			return true
		}
	}
	return false
}

// addVersionHeaders adds the headers that identify the version being returned.
func (rw *responseWriter) addVersionHeaders(e *ledger.Entry) {
	rw.head.addETag(e.Seq)
	rw.head.addUint("X-Scribe-Seq", e.Seq)
	rw.head.addTime("X-Scribe-Time", e.Time)
	// never later than Date (RFC 9110 §8.8.2.1)
	rw.head.addDate("Last-Modified", min(e.Time, rw.req.start.UnixMicro()))
	// Without this, a cache may infer a lifetime from Last-Modified and serve reads that must be
	// current. The default is no-store.
	if !rw.isDecrypted {
		rw.w.Header()["Cache-Control"] = rw.fixed.noCache
	}
}

// valueSum returns the SHA-256 of the value, computing the hash if the entry has none stored. The
// result is not stored, because the entry may be shared with other readers.
func valueSum(e *ledger.Entry) merkle.Hash {
	if e.ValueHash == (merkle.Hash{}) {
		return sha256.Sum256(e.Value)
	}
	return e.ValueHash
}

// singleWrite holds a command and its only operation in one allocation.
type singleWrite struct {
	cmd  ledger.Command
	ops  [1]ledger.WriteOp
	wait *checkpointWait // nil if no proof is requested
}

// putKey serves PUT for a key.
func (h kvHandler) putKey(c *call) error {
	s, err := h.prepareWrite(c, tlog.OpPut)
	if err != nil {
		c.body.unread = c.req.ContentLength != 0
		return err
	}
	op := &s.ops[0]
	op.Value, err = c.body.readAll(h.opt.MaxValueBytes, h.opt.requestLimits().ValueTooLarge)
	if err != nil {
		return err
	}
	c.req.setSingleHashes(&s.cmd)
	rc, err := h.commitCommand(c, &s.cmd)
	if err != nil {
		return err
	}
	c.resp.addReceiptHeaders(&rc)
	c.resp.markReplay(&rc)
	c.resp.head.buf = append(append(c.resp.head.buf, pathPrefix(c.req.Header)...), "/v1/kv/"...)
	c.resp.head.buf = appendEscapedKey(c.resp.head.buf, op.Key)
	c.resp.head.buf = append(c.resp.head.buf, "?seq="...)
	c.resp.head.addUint("Location", rc.FirstSeq)
	isEncrypted := rc.Inherited || op.Subject != ""
	c.resp.out = appendReceipt(c.resp.out[:0], &rc, s.cmd.Principal, op.Key, len(op.Value), isEncrypted)
	c.resp.out = h.appendEntryProofs(c, c.resp.out, s, &rc)
	c.resp.sendJSON(http.StatusCreated, c.resp.out)
	return nil
}

// deleteKey serves DELETE for a key. Any request body is ignored and not read.
func (h kvHandler) deleteKey(c *call) error {
	s, err := h.prepareWrite(c, tlog.OpDelete)
	if err != nil {
		return err
	}
	c.req.setSingleHashes(&s.cmd)
	rc, err := h.commitCommand(c, &s.cmd)
	if err != nil {
		return err
	}
	c.resp.addReceiptHeaders(&rc)
	c.resp.markReplay(&rc)
	c.resp.out = appendReceipt(c.resp.out[:0], &rc, s.cmd.Principal, s.ops[0].Key, 0, false)
	c.resp.out = h.appendEntryProofs(c, c.resp.out, s, &rc)
	c.resp.sendJSON(http.StatusOK, c.resp.out)
	return nil
}

// prepareWrite parses a put or delete request, except for its body.
func (h kvHandler) prepareWrite(c *call, op tlog.Op) (*singleWrite, error) {
	// The command retains the key, so it must not be decoded into scratch space.
	key, err := decodeKey(make([]byte, 0, len(c.req.rawKey)), c.req.rawKey, h.maxKeyBytes(op))
	if err != nil {
		return nil, err
	}
	if err := c.auth.checkWritable(key); err != nil {
		return nil, err // reject before the body is read
	}
	q, err := c.req.parseQuery()
	if err != nil {
		return nil, err
	}
	wait, err := q.parseCheckpointWait()
	if err != nil {
		return nil, err
	}
	if len(c.req.Header["Content-Range"]) > 0 {
		return nil, badRequest("Content-Range is not supported, because a value must be written in full") // RFC 9110 §14.5
	}
	s, err := h.parseWriteHeaders(c, &c.req, ledger.WriteOp{Op: op, Key: key})
	if err != nil {
		return nil, err
	}
	if wait.isWanted || wait.prove != "" {
		s.wait = new(wait)
		s.cmd.IsProven = wait.isCertain()
	}
	return s, nil
}

// maxKeyBytes returns the limit for the key of op. A key that predates a lower limit can be deleted.
func (h kvHandler) maxKeyBytes(op tlog.Op) int {
	if op == tlog.OpPut {
		return h.opt.MaxKeyBytes
	}
	return ledger.MaxKeyBytes
}

// parseWriteHeaders returns the write of op that the headers of ri describe. ri is the request of c,
// or an item of its list of writes.
func (h kvHandler) parseWriteHeaders(c *call, ri *requestInfo, op ledger.WriteOp) (_ *singleWrite, err error) {
	if op.Conditions, err = ri.parseConditions(); err != nil {
		return nil, err
	}
	s, header := &singleWrite{ops: [1]ledger.WriteOp{op}}, ri.Header
	s.cmd.Ops = s.ops[:]
	if err := addUnchangedCondition(header, s.cmd.Ops); err != nil {
		return nil, err
	}
	if op.Op == tlog.OpPut {
		s.ops[0].ContentType = header.Get("Content-Type")
		if err := request.CheckContentType(s.ops[0].ContentType); err != nil {
			return nil, err
		}
	}
	if err := h.setSubject(&s.ops[0], header); err != nil {
		return nil, err
	}
	s.cmd.IdempotencyKey, err = idempotencyKey(header)
	return s, err
}

// commitCommand checks that the caller can write every key, proposes cmd and waits for it to
// commit.
func (h kvHandler) commitCommand(c *call, cmd *ledger.Command) (ledger.Receipt, error) {
	for i := range cmd.Ops {
		if err := c.auth.checkWritable(cmd.Ops[i].Key); err != nil {
			if c.req.route.batch {
				err = classifyError(err, false).atOp(i)
			}
			return ledger.Receipt{}, err
		}
	}
	if err := c.read.awaitRequiredPosition(); err != nil {
		return ledger.Receipt{}, err
	}
	if err := h.completeCommand(c, &c.req, cmd); err != nil {
		return ledger.Receipt{}, err
	}
	if len(cmd.Ops) > maxKeysPerTimeout {
		if err := prepareKeys(c.req.withOrigin(c.req.Context()), h.backend, c.auth.newestKeys(), h.opt.RequestTimeout, cmd); err != nil {
			return ledger.Receipt{}, err
		}
	}
	defer c.usage.expansion.release()
	return h.writeSingle(c, cmd)
}

// completeCommand sets the fields of cmd that depend on the caller and on the headers of ri.
func (h kvHandler) completeCommand(c *call, ri *requestInfo, cmd *ledger.Command) (err error) {
	if err := c.auth.checkOpsOpen(cmd); err != nil {
		return err
	}
	if err := c.auth.restrictOps(cmd.Ops); err != nil {
		return err
	}
	ri.setSubjectRules(cmd, c.auth.tenant())
	c.auth.setPrincipal(cmd)
	cmd.RowMeter = &c.usage.expansion
	// The adds of a reconciled write keep the commitments to their original requests.
	cmd.CommitsAdds = cmd.IsBatch && !cmd.IsReconciled && c.req.wantsCommitments()
	cmd.IsRerun = len(ri.Header[rerunHeader]) > 0
	if cmd.Retention, err = h.opt.keyRetention(ri.Header); err != nil {
		return err
	}
	resend, err := ri.parseResend()
	if err != nil {
		return err
	}
	if cmd.IdempotencyKey != "" {
		cmd.Resend = resend
	}
	cmd.Rejections, cmd.CountsRejections, err = parseRejections(c.req.Header) // A list has one for all its items.
	return err
}

// setPrincipal records the caller in cmd and scopes its idempotency key to the caller.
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
