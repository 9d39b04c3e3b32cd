package dishonest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/client"
)

// A callKind is a call that the search can make.
type callKind struct {
	op     Op
	weight int
	draw   func(d *drawer, c *Call)
	// judge returns an error if the result is false. It does not decide whether the call may fail.
	judge func(*trial) error
}

var callKinds = []callKind{
	{Get, 2, (*drawer).drawGet, (*trial).judgeRead},
	{GetStream, 1, (*drawer).drawGet, (*trial).judgeRead},
	{GetMany, 2, (*drawer).drawGetMany, (*trial).judgeRead},
	{History, 4, (*drawer).drawHistory, (*trial).judgeRead},
	{Range, 4, (*drawer).drawRange, (*trial).judgeRead},
	{Query, 5, (*drawer).drawQuery, (*trial).judgeRead},
	{Statement, 2, (*drawer).drawStatement, (*trial).judgeStatement},
	{Evidence, 2, (*drawer).drawEvidence, (*trial).judgeEvidence},
	{Entries, 3, (*drawer).drawFeed, (*trial).judgeFeed},
	{Watch, 2, (*drawer).drawFeed, (*trial).judgeFeed},
	{WatchBatches, 3, (*drawer).drawFeed, (*trial).judgeFeed},

	{Put, 1, (*drawer).drawPut, (*trial).judgeWrite},
	{PutStream, 1, (*drawer).drawPut, (*trial).judgeWrite},
	{Delete, 1, (*drawer).drawDelete, (*trial).judgeWrite},
	{Add, 1, (*drawer).drawAdd, (*trial).judgeWrite},
	{Batch, 2, (*drawer).drawBatch, (*trial).judgeWrite},
	{BulkWrite, 1, (*drawer).drawPut, (*trial).judgeWrite},
	{Transact, 2, (*drawer).drawTransaction, (*trial).judgeTransaction},
	{Pay, 6, (*drawer).drawTransfers, (*trial).judgeTransfers},
	{Reserve, 1, (*drawer).drawHold, (*trial).judgeHold},
	{Capture, 2, (*drawer).drawHold, (*trial).judgeHold},
	{Void, 1, (*drawer).drawHold, (*trial).judgeHold},
	{ChangeTerms, 2, (*drawer).drawTerms, (*trial).judgeTerms},
	{Erase, 1, (*drawer).drawSubject, (*trial).judgeErasure},

	{Verify, 1, (*drawer).drawKey, (*trial).judgeRead},
	{VerifyLatest, 1, (*drawer).drawKey, (*trial).judgeRead},
	{VerifyRange, 1, (*drawer).drawWholeRange, (*trial).judgeRead},
	{SizeBefore, 1, (*drawer).drawEnd, (*trial).judgeSize},
	{Checkpoint, 1, func(*drawer, *Call) {}, (*trial).judgeSize},
	{KeyPrefixes, 1, func(*drawer, *Call) {}, (*trial).judgePrefixes},
	{Audited, 1, (*drawer).drawAudited, (*trial).judgeAudited},
	{SubjectRecords, 1, (*drawer).drawSubject, (*trial).judgeSubjectRecords},
	{ErasureReceipt, 1, (*drawer).drawSubjectID, (*trial).judgeErasure},
	{Books, 5, (*drawer).drawPeriod, (*trial).judgeBooks},
	{PeriodStatement, 4, (*drawer).drawPeriodStatement, (*trial).judgePeriodStatement},
}

// A drawer draws the options of a call. With the same seed, it draws the same kind of request again
// for a later state of the ledger, so that the responses to the first fit the second.
type drawer struct {
	*rand.Rand
	ledger *ledger
	seed   uint64
}

func (k *callKind) drawCall(l *ledger, seed uint64) Call {
	c := Call{Op: k.op}
	k.draw(&drawer{rand.New(rand.NewPCG(seed, 0)), l, seed}, &c)
	return c
}

func (d *drawer) oneIn(n int) bool { return d.IntN(n) == 0 }

// recentSeq returns the seq of an entry, which is often one of the last.
func (d *drawer) recentSeq() uint64 {
	size := d.ledger.size()
	return size - 1 - min(size-1, d.Uint64N(pick(d.Rand, []uint64{1, 5, 40})))
}

// recentTime returns a past time between two changes.
func (d *drawer) recentTime() time.Time {
	return d.ledger.entries[d.recentSeq()].Time.Add(time.Microsecond)
}

func (d *drawer) drawState(c *Call) {
	switch d.IntN(6) {
	case 0:
		c.AsOf = new(d.recentSeq())
	case 1:
		c.AsOfTime = d.recentTime()
	case 2:
		c.Stale = true
	}
}

func (d *drawer) drawPages(c *Call) {
	c.PageSize = pick(d.Rand, []uint64{0, 1, 2})
	c.Limit = pick(d.Rand, []uint64{0, 0, 0, 2})
	c.Reverse = d.oneIn(3)
	c.KeysOnly = d.oneIn(3)
}

func (d *drawer) drawKey(c *Call) { c.Key = pick(d.Rand, documentKeys) }

func (d *drawer) drawGet(c *Call) {
	d.drawKey(c)
	d.drawState(c)
	c.InclusionOnly = d.oneIn(4)
}

func (d *drawer) drawGetMany(c *Call) {
	c.Keys = slices.Concat(documentKeys[:d.IntN(len(documentKeys))], accountKeys[:2])
	d.drawState(c)
}

func (d *drawer) drawEnd(c *Call) {
	switch d.IntN(6) {
	case 0:
		// The period has no end.
	case 1:
		c.ToTime = time.Now().Add(time.Hour).Truncate(time.Microsecond)
	default:
		c.ToTime = d.recentTime()
	}
}

func (d *drawer) drawPeriod(c *Call) {
	d.drawEnd(c)
	from := d.recentTime()
	if d.oneIn(2) && (c.ToTime.IsZero() || from.Before(c.ToTime)) {
		c.FromTime = from
	}
}

// drawVersions selects some versions of a key.
func (d *drawer) drawVersions(c *Call) {
	switch d.IntN(4) {
	case 0:
		c.AsOf = new(d.recentSeq())
	case 1:
		d.drawPeriod(c)
	}
}

func (d *drawer) drawHistory(c *Call) {
	c.Key = pick(d.Rand, slices.Concat(accountKeys[:3], documentKeys[:2]))
	d.drawPages(c)
	d.drawVersions(c)
}

func (d *drawer) drawStatement(c *Call) {
	c.Key = pick(d.Rand, accountKeys)
	c.Limit = pick(d.Rand, []uint64{0, 0, 3})
	d.drawVersions(c)
}

func (d *drawer) drawPeriodStatement(c *Call) {
	c.Key = pick(d.Rand, accountKeys[:2])
	d.drawPeriod(c)
}

func (d *drawer) drawRange(c *Call) {
	c.Prefix = pick(d.Rand, []string{documentPrefix, accountPrefix})
	d.drawPages(c)
	d.drawState(c)
}

func (d *drawer) drawWholeRange(c *Call) {
	c.Prefix = documentPrefix
	c.PageSize = pick(d.Rand, []uint64{0, 3})
	c.KeysOnly = true
}

func (d *drawer) drawQuery(c *Call) {
	c.Index, c.Eq, c.History = indexName, pick(d.Rand, colors), d.oneIn(2)
	d.drawPages(c)
	d.drawState(c)
}

func (d *drawer) drawEvidence(c *Call) {
	c.History = d.oneIn(2)
	if d.oneIn(2) {
		c.Index, c.Eq = indexName, pick(d.Rand, colors)
	} else {
		c.Prefix = documentPrefix
	}
	if d.oneIn(2) {
		c.AsOfTime = d.recentTime()
	}
}

func (d *drawer) drawFeed(c *Call) {
	c.Prefix = pick(d.Rand, []string{shopPrefix, documentPrefix})
	c.KeysOnly = d.oneIn(3)
	c.Limit = pick(d.Rand, []uint64{1, 3, 1000})
	if c.Op == Entries {
		c.PageSize = pick(d.Rand, []uint64{0, 3})
	}
	// The feed starts at or before an entry that it selects, so that a watch has something to deliver.
	selected := d.ledger.entries.changes(c.Prefix)
	back := min(len(selected)-1, d.IntN(pick(d.Rand, []int{2, 12})))
	c.From = new(selected[len(selected)-1-back].Seq)
}

// drawCondition gives a write a condition, which usually holds.
func (d *drawer) drawCondition(w *Write) {
	stale := d.ledger.entries[:d.recentSeq()].live(w.Key)
	switch choice := d.IntN(3); {
	case choice == 0:
		// The write has no condition.
	case stale != nil:
		w.IfSeq = &stale.Seq
	case w.Op == "put":
		w.IfAbsent = true
	}
}

// put returns a put whose value depends only on the seed, so that an earlier receipt fits it.
func (d *drawer) put(key string) Write {
	w := Write{Op: "put", Key: key, Value: fmt.Sprintf(`{"color":%q,"n":"%x"}`, pick(d.Rand, colors), d.seed)}
	d.drawCondition(&w)
	return w
}

func (d *drawer) add(key string) Write {
	return Write{Op: "add", Key: key, Amount: pick(d.Rand, []int64{-200, -5, 20}), Min: new(int64(0))}
}

func (d *drawer) drawPut(c *Call) {
	c.Writes = []Write{d.put(pick(d.Rand, documentKeys))}
	c.Prove = c.Op != BulkWrite && !d.oneIn(3)
}

func (d *drawer) drawDelete(c *Call) {
	c.Writes = []Write{{Op: "delete", Key: pick(d.Rand, documentKeys)}}
	d.drawCondition(&c.Writes[0])
	c.Prove = !d.oneIn(3)
}

func (d *drawer) drawAdd(c *Call) {
	c.Writes = []Write{d.add(pick(d.Rand, accountKeys[:3]))}
	c.Prove = true
}

func (d *drawer) drawBatch(c *Call) {
	c.Writes = []Write{d.put(documentKeys[0]), d.add(accountKeys[0])}
	check := Write{Op: "check", Key: documentKeys[1]}
	d.drawCondition(&check)
	if check.IfSeq != nil {
		c.Writes = append(c.Writes, check)
	}
	c.Prove = !d.oneIn(4)
}

func (d *drawer) drawTransaction(c *Call) {
	c.Keys = accountKeys[:2]
	put := d.put(pick(d.Rand, documentKeys))
	c.Writes = []Write{{Op: put.Op, Key: put.Key, Value: put.Value}}
	c.Prove = true
}

// drawTransfer returns a transfer whose bounds often fail.
func drawTransfer(r *rand.Rand, key string) Transfer {
	payer := r.IntN(3)
	payee := (payer + 1 + r.IntN(len(accountKeys)-1)) % len(accountKeys)
	amount := pick(r, []int64{5, 30, 70})
	debit := Write{Op: "add", Key: accountKeys[payer], Amount: -amount}
	credit := Write{Op: "add", Key: accountKeys[payee], Amount: amount}
	if isBank := payer == 1; !isBank {
		debit.Min = new(int64(0))
	}
	if r.IntN(6) == 0 {
		credit.Max = new(int64(50))
	}
	// Only a relay that drops this condition creates the last account.
	credit.IfExists = payee == len(accountKeys)-1
	return Transfer{Key: key, Adds: []Write{debit, credit}}
}

// drawTransfers draws new ids, and sometimes one that another client has used.
func (d *drawer) drawTransfers(c *Call) {
	for i := range pick(d.Rand, []int{1, 1, 3}) {
		c.Transfers = append(c.Transfers, drawTransfer(d.Rand, fmt.Sprintf("%s%x-%d", recordPrefix, d.seed, i)))
	}
	earlier := filter(d.ledger.entries.changes(recordPrefix), func(e *client.Entry) bool { return e.SubjectID == "" })
	if !d.oneIn(3) || len(earlier) == 0 {
		return
	}
	e := earlier[len(earlier)-1-min(len(earlier)-1, d.IntN(5))]
	c.Transfers[0].Key = e.Key
	if r := d.ledger.entries.recordAt(e.Seq); r != nil && !d.oneIn(4) {
		c.Transfers[0].Adds = r.toWrites()
	}
}

func (d *drawer) drawSubject(c *Call) { c.Key = pick(d.Rand, subjects) }

func (d *drawer) drawSubjectID(c *Call) {
	for _, e := range d.ledger.entries {
		if e.SubjectID != "" && (c.Key == "" || e.Erased) {
			c.Key = e.SubjectID
		}
	}
}

func (d *drawer) drawAudited(c *Call) {
	c.Key = accountKeys[1]
	c.Eq = d.ledger.auditor.Verifier()
}
