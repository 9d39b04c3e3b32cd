package httpapi

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/ledger/prove"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// model is a fakeMember that implements everything in the simplest way, regardless of speed. Time
// advances by one microsecond per entry.
type model struct {
	mu      sync.Mutex
	log     []ledger.Entry
	done    map[string]idempotentResult
	status  nodeapi.Status
	sealed  uint64
	started int64

	// Tests set these faults before they send requests. Write and Barrier return fail; block makes
	// Write wait for its context; corruptAt makes iterators and Get return readErr at that seq.
	fail        error
	undecided   func(start, end []byte) bool // set to simulate a restarted node
	block       bool
	readErr     error
	corruptAt   uint64
	barriers    int
	badProof    bool
	onGet       func()
	badFrom     int // offset from which large values fail with readErr; 0 for none
	opened      int // number of open values
	largestRead int // largest single read of a large value

	tiered  nodeapi.TierStatus
	tierErr error // returned by Tier and Scrub
	evicts  []bool

	signing    signing
	signatures nodeapi.SigningStatus

	keys    *access.Table // nil if the ledger is unprotected
	keysErr error         // returned by Access
	awaited int           // number of AwaitLeader calls

	changed   []string // membership changes received
	changeErr error    // returned by membership changes
}

type idempotentResult struct {
	hash merkle.Hash
	rc   ledger.Receipt
}

func newModel() *model {
	return &model{
		done:    make(map[string]idempotentResult),
		started: 1_790_000_000_000_000,
		status: nodeapi.Status{NodeID: 1, ClusterID: "c0ffee", Role: "leader", Leader: 1, Term: 3, Ready: true,
			Members: []nodeapi.View{{NodeID: 1, RaftAddr: "127.0.0.1:9001", HTTPAddr: "127.0.0.1:8001", Role: "leader",
				Voter: true, Healthy: true, MatchIndex: 9}}},
	}
}

// newestVersion returns the newest version of key with seq < end, or nil.
func (m *model) newestVersion(key []byte, end uint64) *ledger.Entry {
	for i := int(min(end, uint64(len(m.log)))) - 1; i >= 0; i-- {
		if e := &m.log[i]; e.Op != tlog.OpSegment && bytes.Equal(e.Key, key) {
			return e
		}
	}
	return nil
}

// waitForDeadline waits for a write's deadline as the node does, without relying on ctx.Done.
func waitForDeadline(ctx context.Context) error {
	var late <-chan time.Time
	if at, ok := ctx.Deadline(); ok {
		late = time.After(time.Until(at))
	}
	select {
	case <-late:
		return &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown, Detail: "the write was not confirmed in time"}
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (m *model) Write(ctx context.Context, cmd *ledger.Command) (ledger.Receipt, error) {
	if m.block {
		return ledger.Receipt{}, waitForDeadline(ctx)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.fail != nil {
		return ledger.Receipt{}, m.fail
	}
	if before, ok := m.done[cmd.IdempotencyKey]; ok && cmd.IdempotencyKey != "" {
		if before.hash != cmd.RequestHash {
			return ledger.Receipt{}, ledger.ErrIdempotencyMismatch
		}
		before.rc.Replayed = true
		return before.rc, nil
	}
	for i, op := range cmd.Ops {
		e := m.newestVersion(op.Key, uint64(len(m.log)))
		live := e != nil && e.Op == tlog.OpPut
		for _, cond := range op.Conditions {
			named := live && (cond.Any || slices.Contains(cond.Seqs, e.Seq))
			if named != (cond.Kind == ledger.IfMatch) {
				err := &ledger.PreconditionError{OpIndex: i, Exists: e != nil}
				if e != nil {
					err.Seq = e.Seq
				}
				return ledger.Receipt{}, err
			}
		}
		if op.Op == tlog.OpDelete && !live {
			err := &ledger.NotFoundError{OpIndex: i, Tombstone: e != nil}
			if e != nil {
				err.Seq = e.Seq
			}
			return ledger.Receipt{}, err
		}
	}
	rc := ledger.Receipt{FirstSeq: uint64(len(m.log)), Count: uint64(len(cmd.Ops))}
	for _, op := range cmd.Ops {
		m.appendEntry(cmd.Principal, op.Op, op.Key, op.Value, op.ContentType)
	}
	rc.LeafHash, rc.Time = m.log[rc.FirstSeq].Leaf, m.log[rc.FirstSeq].Time
	if cmd.IdempotencyKey != "" {
		m.done[cmd.IdempotencyKey] = idempotentResult{cmd.RequestHash, rc}
	}
	return rc, nil
}

func (m *model) appendEntry(principal string, op tlog.Op, key, value []byte, contentType string) {
	seq := uint64(len(m.log))
	e := ledger.Entry{Record: tlog.Record{Op: op, Seq: seq, Time: m.started + int64(seq), Key: key,
		ContentType: contentType, Principal: principal, ValueSize: uint64(len(value)), ValueHash: sha256.Sum256(value)}, Value: value}
	e.Leaf = e.LeafHash()
	m.log = append(m.log, e)
}

func (m *model) Barrier(context.Context) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.barriers++
	return m.fail
}

func (m *model) Undecided(start, end []byte) error {
	if m.undecided == nil || !m.undecided(start, end) {
		return nil
	}
	return &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "it is not known yet"}
}

func (m *model) Seal(context.Context) (nodeapi.SealResult, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	n := uint64(len(m.log))
	if n == 0 {
		return nodeapi.SealResult{}, m.fail
	}
	first := m.sealed
	m.sealed = n
	return nodeapi.SealResult{Segments: []string{tlog.SegmentID(first, n-1)}, SealedThrough: n - 1, Any: true}, m.fail
}

func (m *model) Compact(_ context.Context, all bool) (nodeapi.CompactResult, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !all || m.fail != nil {
		return nodeapi.CompactResult{Left: 2}, m.fail
	}
	return nodeapi.CompactResult{Segments: []string{tlog.SegmentID(0, 1)}, Merged: 2, Left: 1}, nil
}

func (m *model) Tier(_ context.Context, evict bool) (nodeapi.TierResult, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.evicts = append(m.evicts, evict)
	r := nodeapi.TierResult{Uploaded: []string{tlog.SegmentID(0, 1)}, UploadedBytes: 100, Published: 2, Waiting: 1}
	if evict {
		r.Evicted, r.EvictedBytes = r.Uploaded, 90
	}
	return r, m.tierErr
}

func (m *model) SigningStatus() nodeapi.SigningStatus {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.signatures
}

func (m *model) TierStatus() nodeapi.TierStatus {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.tiered
}

func (m *model) Scrub(context.Context) (nodeapi.ScrubResult, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return nodeapi.ScrubResult{Segments: 2, Objects: 1, Bytes: 300, Findings: []nodeapi.ScrubFinding{
		{Segment: tlog.SegmentID(0, 1), File: "segments/x.seg", Offset: 7, Reason: "checksum", Repaired: true, From: "store"},
	}}, m.tierErr
}

func (m *model) Status() nodeapi.Status {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.status
	s.TreeSize = uint64(len(m.log))
	return s
}

func (m *model) recordChange(ctx context.Context, what string, args ...any) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, ok := ctx.Deadline(); !ok {
		return errors.New("a change without a deadline")
	}
	m.changed = append(m.changed, fmt.Sprint(append([]any{what}, args...)...))
	return m.changeErr
}

func (m *model) Join(ctx context.Context, r nodeapi.JoinRequest) (nodeapi.JoinResult, error) {
	return nodeapi.JoinResult{}, m.recordChange(ctx, "join ", r.NodeID, " ", r.RaftAddr, " ", r.HTTPAddr, " ", r.Learner)
}

func (m *model) SplitLeave(ctx context.Context, id uint64) error {
	return m.recordChange(ctx, "split leave ", id)
}

func (m *model) ForceLeave(ctx context.Context, id uint64) error {
	return m.recordChange(ctx, "force leave ", id)
}

func (m *model) Leave(ctx context.Context, id uint64) error { return m.recordChange(ctx, "leave ", id) }

func (m *model) ConfirmUpgrade(ctx context.Context) error { return m.recordChange(ctx, "confirm") }

func (m *model) Promote(ctx context.Context, id uint64) error {
	return m.recordChange(ctx, "promote ", id)
}

func (m *model) Demote(ctx context.Context, id uint64) error {
	return m.recordChange(ctx, "demote ", id)
}

func (m *model) Transfer(ctx context.Context, id uint64) error {
	return m.recordChange(ctx, "transfer ", id)
}

func (m *model) AwaitLeader(context.Context) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.awaited++
}

func (m *model) Access() (*access.Table, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.keys, m.keysErr
}

func (m *model) LastAccess() *access.Table {
	keys, _ := m.Access()
	return keys
}

// ChangeKeys applies the change immediately, with no concurrent changes.
func (m *model) ChangeKeys(_ context.Context, principal string, change func(*access.Table) (access.Change, error)) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	c, err := change(m.keys)
	if err != nil {
		return err
	}
	m.keys = m.keys.With(c.Prefix, uint64(len(m.log)), c.Key, c.Value)
	m.appendReserved(principal, c.Key, c.Value)
	return nil
}

func (m *model) Record(_ context.Context, principal, name string, value []byte) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.keys.Protected() {
		m.appendReserved(principal, []byte(m.keys.Prefix()+name), value)
	}
	return nil
}

// appendReserved appends an entry under the reserved prefix. A nil value is a delete.
func (m *model) appendReserved(principal string, key, value []byte) {
	op := tlog.OpPut
	if value == nil {
		op = tlog.OpDelete
	}
	m.appendEntry(principal, op, key, value, "")
}

func (m *model) NextSeq() uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return uint64(len(m.log))
}

func (m *model) selectVersion(key []byte, sel ledger.Selector) (*ledger.Entry, error) {
	end := uint64(len(m.log))
	switch sel.Kind {
	case ledger.BySeq:
		if sel.Seq >= end || m.log[sel.Seq].Op == tlog.OpSegment || !bytes.Equal(m.log[sel.Seq].Key, key) {
			return nil, ledger.ErrVersionNotFound
		}
		return &m.log[sel.Seq], nil
	case ledger.AsOfSeq:
		if sel.Seq < end {
			end = sel.Seq + 1
		}
	case ledger.AsOfTime:
		end = m.seqAtTime(sel.Time)
	}
	e := m.newestVersion(key, end)
	if e == nil {
		return nil, &ledger.NotFoundError{}
	}
	return e, nil
}

func (m *model) Get(key []byte, sel ledger.Selector) (*ledger.Entry, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.onGet != nil {
		m.onGet()
	}
	e, err := m.selectVersion(key, sel)
	switch {
	case err != nil:
		return nil, err
	case m.readErr != nil && e.Seq >= m.corruptAt:
		return nil, m.readErr
	case e.Op == tlog.OpPut:
		own := *e
		own.ValueHash = merkle.Hash{} // segments do not store the hash of small values
		return &own, nil
	case sel.Kind == ledger.BySeq:
		return nil, ledger.ErrVersionNotFound
	}
	return nil, &ledger.NotFoundError{Tombstone: true, Seq: e.Seq}
}

// Peek omits large values and sets the hash only for those, as a segment does.
func (m *model) Peek(key []byte, sel ledger.Selector) (*ledger.Entry, error) {
	e, err := m.Get(key, sel)
	if err == nil && len(e.Value) > 32<<10 {
		e.ValueHash, e.Value = sha256.Sum256(e.Value), nil
	}
	return e, err
}

func (m *model) OpenValue(seq uint64) (ledger.Value, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if seq >= uint64(len(m.log)) || m.log[seq].Op != tlog.OpPut {
		return nil, ledger.ErrVersionNotFound
	}
	m.opened++
	return &modelValue{m, m.log[seq].Value}, nil
}

type modelValue struct {
	m *model
	b []byte
}

func (v *modelValue) Size() uint64      { return uint64(len(v.b)) }
func (v *modelValue) Hash() merkle.Hash { return sha256.Sum256(v.b) }

func (v *modelValue) Close() error {
	v.m.mu.Lock()
	defer v.m.mu.Unlock()
	v.m.opened--
	return nil
}

func (v *modelValue) ReadAt(p []byte, off int64) (int, error) {
	v.m.mu.Lock()
	defer v.m.mu.Unlock()
	v.m.largestRead = max(v.m.largestRead, len(p))
	if v.m.readErr != nil && int(off)+len(p) > v.m.badFrom {
		return 0, v.m.readErr
	}
	return bytes.NewReader(v.b).ReadAt(p, off)
}

// modelIter reuses one buffer for all entries, as a real iterator may, to catch callers that retain
// an entry.
type modelIter struct {
	m     *model
	list  []ledger.Entry
	entry ledger.Entry
	value []byte // value of entry
	lazy  bool
	err   error
}

func (it *modelIter) Next() bool {
	for i := range it.entry.Key {
		it.entry.Key[i] = 0xee
	}
	if len(it.list) == 0 || it.err != nil {
		return false
	}
	if it.m.readErr != nil && it.list[0].Seq >= it.m.corruptAt {
		it.err = it.m.readErr
		return false
	}
	it.entry = it.list[0]
	it.entry.Key = bytes.Clone(it.entry.Key)
	it.list = it.list[1:]
	if it.value = it.entry.Value; it.lazy && len(it.value) > 32<<10 {
		it.entry.Value = nil
	}
	return true
}

func (it *modelIter) LeaveLarge()              { it.lazy = true }
func (it *modelIter) Value() ([]byte, error)   { return it.value, nil }
func (it *modelIter) Current() context.Context { return context.Background() }
func (it *modelIter) Entry() *ledger.Entry     { return &it.entry }
func (it *modelIter) Err() error               { return it.err }
func (it *modelIter) Close() error             { it.list = nil; return nil }

// newIterator returns an iterator over copies of list, with or without values.
func (m *model) newIterator(list []ledger.Entry, values bool) ledger.Iterator {
	list = slices.Clone(list)
	for i := range list {
		if !values {
			list[i].Value, list[i].ValueHash = nil, merkle.Hash{} // as from a segment; only Leaf has the leaf hash
		}
	}
	return &modelIter{m: m, list: list}
}

func (m *model) History(key []byte, before uint64, values bool) (ledger.Iterator, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	var list []ledger.Entry
	for _, e := range slices.Backward(m.log) {
		if e.Op != tlog.OpSegment && bytes.Equal(e.Key, key) && e.Seq < before {
			list = append(list, e)
		}
	}
	return m.newIterator(list, values), nil
}

func (m *model) Exists(key []byte) (bool, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.newestVersion(key, uint64(len(m.log))) != nil, nil
}

func (m *model) Scan(o ledger.ScanOptions) (ledger.Iterator, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	newest := make(map[string]ledger.Entry)
	for _, e := range m.log[:o.AsOf+1] {
		if e.Op == tlog.OpSegment || bytes.Compare(e.Key, o.Start) < 0 || o.End != nil && bytes.Compare(e.Key, o.End) >= 0 {
			continue
		}
		newest[string(e.Key)] = e
	}
	var list []ledger.Entry
	for _, e := range newest {
		if e.Op == tlog.OpPut && e.Seq >= o.Since {
			list = append(list, e)
		}
	}
	slices.SortFunc(list, func(a, b ledger.Entry) int { return bytes.Compare(a.Key, b.Key) })
	if o.Reverse {
		slices.Reverse(list)
	}
	return m.newIterator(list, !o.KeysOnly), nil
}

func (m *model) Entries(o ledger.EntriesOptions) (ledger.Iterator, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	list := m.log[o.From:cmp.Or(o.End, uint64(len(m.log)))]
	if o.Only != nil {
		list = slices.DeleteFunc(slices.Clone(list), func(e ledger.Entry) bool {
			return e.Op == tlog.OpSegment && !o.Only.Records || e.Op != tlog.OpSegment && !o.Only.HasKey(e.Key)
		})
	}
	return m.newIterator(list, !o.KeysOnly), nil
}

func (m *model) seqAtTime(t int64) uint64 {
	n := 0
	for n < len(m.log) && m.log[n].Time <= t {
		n++
	}
	return uint64(n)
}

func (m *model) SeqAtTime(t int64) (uint64, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.seqAtTime(t), nil
}

// subtreeHash returns the hash of a complete subtree, computed directly from RFC 6962 §2.1.
func (m *model) subtreeHash(level uint, index uint64) (merkle.Hash, error) {
	leaves := make([]merkle.Hash, 1<<level)
	for i := range leaves {
		leaves[i] = m.log[index<<level+uint64(i)].Leaf
	}
	return merkle.RootOf(leaves), nil
}

func (m *model) Prove(key []byte, sel ledger.Selector, cover prove.Cover) (*prove.Proof, error) {
	m.mu.Lock()
	e, err := m.selectVersion(key, sel)
	if err == nil && m.readErr != nil && e.Seq >= m.corruptAt {
		err = m.readErr
	}
	m.mu.Unlock()
	if err != nil {
		return nil, err
	}
	under, err := cover(e.Seq)
	if err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if under.Note == "" {
		under.Size, under.Note = uint64(len(m.log)), "model\n\"note\"\n"
	}
	p := &prove.Proof{Entry: e, Leaf: e.Leaf, TreeSize: under.Size, Checkpoint: under.Note}
	if p.Record, err = tlog.AppendRecord(nil, &e.Record); err != nil {
		return nil, err
	}
	if p.Root, err = merkle.RootAt(p.TreeSize, m.subtreeHash); err != nil {
		return nil, err
	}
	if p.Inclusion, err = merkle.InclusionProof(e.Seq, p.TreeSize, m.subtreeHash); err != nil {
		return nil, err
	}
	if e.Seq < m.sealed {
		s := &prove.SegmentProof{ID: tlog.SegmentID(0, m.sealed-1), Ordinal: e.Seq, Entries: m.sealed}
		if s.Root, err = merkle.RootAt(m.sealed, m.subtreeHash); err != nil {
			return nil, err
		}
		if s.Inclusion, err = merkle.InclusionProof(e.Seq, m.sealed, m.subtreeHash); err != nil {
			return nil, err
		}
		p.Segment = s
	}
	if m.badProof {
		p.Root[0] ^= 1
	}
	return p, nil
}

func (m *model) Consistency(from, to uint64) (fromRoot, toRoot merkle.Hash, proof []merkle.Hash, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if fromRoot, err = merkle.RootAt(from, m.subtreeHash); err != nil {
		return
	}
	if toRoot, err = merkle.RootAt(to, m.subtreeHash); err != nil {
		return
	}
	proof, err = merkle.ConsistencyProof(from, to, m.subtreeHash)
	return
}

func (m *model) Manifest() ledger.ManifestInfo {
	m.mu.Lock()
	defer m.mu.Unlock()
	info := ledger.ManifestInfo{Version: 4, AppliedIndex: 7, TreeSize: m.sealed, Settings: map[string]string{"a": "b"}}
	if m.sealed > 0 {
		info.Segments = []ledger.SegmentInfo{{ID: tlog.SegmentID(0, m.sealed-1), LastSeq: m.sealed - 1, Entries: m.sealed,
			Bytes: 1234, MinKey: []byte("a"), MaxKey: []byte("\xff"), Tier: "local"}}
	}
	return info
}

// put appends directly to the model, bypassing HTTP.
func (m *model) put(key string, value string) uint64 {
	rc, err := m.Write(context.Background(), &ledger.Command{Ops: []ledger.WriteOp{{Op: tlog.OpPut, Key: []byte(key),
		Value: []byte(value), ContentType: "text/plain"}}})
	if err != nil {
		panic("model: " + err.Error())
	}
	return rc.FirstSeq
}

func (m *model) del(key string) uint64 {
	rc, err := m.Write(context.Background(), &ledger.Command{Ops: []ledger.WriteOp{{Op: tlog.OpDelete, Key: []byte(key)}}})
	if err != nil {
		panic("model: " + err.Error())
	}
	return rc.FirstSeq
}

// appendSegment appends a segment record, as a seal would.
func (m *model) appendSegment() {
	m.mu.Lock()
	defer m.mu.Unlock()
	descriptor := strings.Repeat("\x01", 24) + strings.Repeat("\xff", 32)
	m.appendEntry("", tlog.OpSegment, []byte(tlog.SegmentID(0, 0)), []byte(descriptor), "")
}

func (m *model) ProveLatest([]byte, prove.LatestOptions, prove.Cover) (*prove.LatestProof, error) {
	return &prove.LatestProof{}, nil
}

func (m *model) ProveHistory(key []byte, _ prove.HistoryProofOptions, _ prove.Cover) (*prove.RangeProof, error) {
	return &prove.RangeProof{Start: key, End: append(slices.Clip(key), 0)}, nil
}

func (m *model) ProveRange(o prove.RangeProofOptions, _ prove.Cover) (*prove.RangeProof, error) {
	return &prove.RangeProof{Start: o.Start, End: o.End}, nil
}

func (m *model) ProveEvidence(prove.EvidenceOptions, prove.Cover) (*prove.Evidence, error) {
	return nil, &prove.UnboundedError{Latest: math.MinInt64}
}

func (m *model) ProveIndex(prove.IndexProofOptions, prove.Cover) (*prove.IndexProof, error) {
	return nil, ledger.ErrUnrecorded
}

func (m *model) Provable(context.Context, []byte, []byte, uint64) error { return nil }
