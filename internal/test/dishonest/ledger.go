package dishonest

import (
	"fmt"
	"math/big"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/admin/backup"
	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
	"github.com/scribe-ledger/scribe/internal/server/httpserver"
	"github.com/scribe-ledger/scribe/internal/storage/readonly"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/witness"
)

// The calls use the keys under shopPrefix, which is also the prefix of the tenant.
const (
	shopPrefix     = "shop/"
	documentPrefix = shopPrefix + "docs/"
	accountPrefix  = shopPrefix + "accounts/"
	recordPrefix   = shopPrefix + "transfers/"
	foreignKey     = "other/1"
	indexName      = "by-color"
)

var (
	colors       = []string{"red", "blue"}
	subjects     = []string{"ann", "ben", "cy"}
	documentKeys = withPrefix(documentPrefix, "1", "2", "3", "4", "5", "6", "7", "8")
	accountKeys  = withPrefix(accountPrefix, "ann", "bank", "bob", "new")
)

const (
	// pause separates the times of two changes.
	pause = time.Millisecond
	// requestTimeout ends a request that a server would hold back without end.
	requestTimeout = 10 * time.Second
)

func withPrefix(prefix string, names ...string) (keys []string) {
	for _, name := range names {
		keys = append(keys, prefix+name)
	}
	return keys
}

// A ledger is the honest side of the search. It changes the node as other clients would, and knows
// all entries.
type ledger struct {
	t    *testing.T
	rand *rand.Rand
	env  Environment

	node     http.RoundTripper
	admin    *client.Client // does not verify
	adminKey string
	auditor  *witness.Auditor
	audited  uint64 // the size of the checkpoint that the auditor has confirmed

	// older is an archive reader that serves backup, which has the first olderSize entries.
	older     http.RoundTripper
	olderSize uint64
	backup    objstore.Store
	stopOlder func()

	entries     entryList
	documents   int // the number of documents that were drawn
	transferIDs int // the greatest id that was drawn
}

func newLedger(t *testing.T, seed uint64, env Environment) *ledger {
	l := &ledger{t: t, rand: rand.New(rand.NewPCG(seed, 1)), env: env, node: env.Node, stopOlder: func() {}}
	t.Cleanup(func() { l.stopOlder() })
	l.admin = l.connect(client.Options{})
	l.adminKey = l.addKey("root", "admin")
	l.admin = l.connect(client.Options{Key: l.adminKey})
	var err error
	l.auditor, err = witness.NewAuditor("auditor", rand.NewChaCha8([32]byte{}))
	l.must(err)
	fields := []client.IndexField{{Path: "color"}}
	_, err = l.admin.AddIndex(t.Context(), client.IndexDefinition{Name: indexName, Prefix: documentPrefix, Fields: fields})
	l.must(err)
	_, err = l.admin.AwaitIndex(t.Context(), indexName, nil)
	l.must(err)
	return l
}

// must fails the seed after an error. It panics, because the relay changes the ledger in other goroutines.
func (l *ledger) must(err error) {
	if err != nil {
		panic(fmt.Sprintf("%s: %v", l.t.Name(), err))
	}
}

func (l *ledger) connect(o client.Options) *client.Client {
	o.HTTPClient = &http.Client{Transport: l.node}
	o.CommitAdds = true
	c, err := client.New([]string{"http://localhost"}, o)
	l.must(err)
	return c
}

func (l *ledger) addKey(name, role string, prefixes ...string) (secret string) {
	key := client.NewAccessKey{AccessKey: client.AccessKey{Name: name, Role: role, Prefixes: prefixes}}
	added, err := l.admin.AddKey(l.t.Context(), key)
	l.must(err)
	return added.GeneratedSecret
}

func (l *ledger) size() uint64 { return uint64(len(l.entries)) }

// sizeOf returns the number of entries that a server has.
func (l *ledger) sizeOf(server http.RoundTripper) uint64 {
	if server == l.older {
		return l.olderSize
	}
	l.readNewEntries()
	return l.size()
}

func (l *ledger) readNewEntries() {
	for e, err := range l.admin.Entries(l.t.Context(), client.EntriesOptions{From: l.size()}) {
		l.must(err)
		l.entries = append(l.entries, e)
	}
}

// noteErasures marks the entries whose values are now erased. They keep their values.
func (l *ledger) noteErasures() {
	l.readNewEntries()
	for e, err := range l.admin.Entries(l.t.Context(), client.EntriesOptions{Prefix: documentPrefix}) {
		l.must(err)
		l.entries[e.Seq].Erased = e.Erased
	}
}

func (l *ledger) checkpoint() client.SignedCheckpoint {
	// The admin's own pin would not survive a restore.
	signed, err := l.connect(client.Options{Key: l.adminKey}).CurrentCheckpoint(l.t.Context())
	l.must(err)
	return signed
}

func (l *ledger) verifierKey() string {
	keys, err := l.admin.FetchVerifiers(l.t.Context())
	l.must(err)
	return keys[0]
}

// backUp makes the older server serve the ledger as it is now.
func (l *ledger) backUp() {
	l.stopOlder()
	l.backup = objstore.NewMem(objstore.MemOptions{Now: time.Now})
	_, err := backup.Take(l.t.Context(), l.backup, backup.Options{Client: l.admin})
	l.must(err)
	archive, err := readonly.Open(l.t.Context(), l.backup, readonly.Options{Interval: -1})
	l.must(err)
	server := httpserver.ServePipes(httpapi.New(httpapi.Options{Backend: httpapi.Always(httpapi.ArchiveBackend(archive))}).Server())
	l.older, l.olderSize = server, archive.NextSeq()
	l.stopOlder = func() {
		server.Stop(0)
		server.Wait()
		testkit.NoError(l.t, archive.Close())
	}
}

// restore replaces the ledger with its backup, which loses the later entries.
func (l *ledger) restore() {
	l.env.Restore(l.backup, l.adminKey)
	l.admin = l.connect(client.Options{Key: l.adminKey})
	lost := l.size()
	l.entries, l.audited = slices.Clip(l.entries[:l.olderSize]), 0 // Cursors keep the lost entries.
	l.noteErasures()
	for l.size() < lost { // The lost seqs now belong to other entries.
		l.putDocument()
		l.readNewEntries()
	}
	l.backUp()
}

// changes are the ways in which others change the ledger, repeated by their frequency.
var changes = slices.Concat(
	slices.Repeat([]func(*ledger){(*ledger).putDocument}, 8),
	slices.Repeat([]func(*ledger){(*ledger).pay}, 6),
	slices.Repeat([]func(*ledger){(*ledger).putEncrypted, (*ledger).putBatch, (*ledger).deleteDocument, (*ledger).putForeign}, 2),
	[]func(*ledger){(*ledger).addWithoutTransfer, (*ledger).appendLostTransfers, (*ledger).replaceRecord,
		(*ledger).appendBrokenTransfer, (*ledger).confirmCheckpoint, (*ledger).seal},
)

// change makes some changes. Each has its own time.
func (l *ledger) change(count int) {
	for range count {
		time.Sleep(pause)
		pick(l.rand, changes)(l)
		l.readNewEntries()
	}
	time.Sleep(pause)
}

func (l *ledger) write(ops ...client.BatchOp) {
	_, err := l.admin.Batch(l.t.Context(), ops, "")
	l.must(err)
}

func (l *ledger) drawDocument() client.BatchOp {
	l.documents++
	padding := ""
	if l.rand.IntN(20) == 0 {
		padding = strings.Repeat(" ", 33<<10) // too large to be part of a proof
	}
	value := fmt.Appendf(nil, `{"color":%q,"n":%d%s}`, pick(l.rand, colors), l.documents, padding)
	return client.BatchOp{Op: client.OpPut, Key: pick(l.rand, documentKeys), Value: value, NoSubject: true}
}

func (l *ledger) putDocument() { l.write(l.drawDocument()) }

func (l *ledger) putBatch() { l.write(l.drawDocument(), l.drawDocument(), l.drawDocument()) }

func (l *ledger) putEncrypted() {
	op := l.drawDocument()
	op.Subject, op.NoSubject = pick(l.rand, subjects), false
	l.write(op)
}

func (l *ledger) putForeign() {
	l.write(client.BatchOp{Op: client.OpPut, Key: foreignKey, Value: []byte("1")})
}

func (l *ledger) deleteDocument() {
	if key := pick(l.rand, documentKeys); l.entries.live(key) != nil {
		l.write(client.BatchOp{Op: client.OpDelete, Key: key})
	}
}

func (l *ledger) newRecordKey() string {
	l.transferIDs++
	return fmt.Sprint(recordPrefix, l.transferIDs)
}

// pay makes a transfer that is often declined.
func (l *ledger) pay() {
	_, err := l.admin.SubmitTransfer(l.t.Context(), toClientTransfer(drawTransfer(l.rand, l.newRecordKey())))
	l.must(err)
}

func (l *ledger) addWithoutTransfer() {
	l.write(client.BatchOp{Op: client.OpAdd, Key: pick(l.rand, accountKeys[:3]), Amount: big.NewInt(100)})
}

// appendLostTransfers appends a decline and two payments in one batch, as scribe reconcile does.
func (l *ledger) appendLostTransfers() {
	payer, payee := accountKeys[1], accountKeys[0]
	record := func(outcome string, amount int64) client.BatchOp {
		value := fmt.Appendf(nil, `{%s,"adds":[{"key":%q,"amount":"%d"},{"key":%q,"amount":"%d"}],"salt":"%032d"}`,
			outcome, payer, -amount, payee, amount, 0)
		return client.BatchOp{Op: client.OpPut, Key: l.newRecordKey(), Value: value, ContentType: integer.TransferContentType}
	}
	ops := []client.BatchOp{record(fmt.Sprintf(`"outcome":"declined","reason":{"code":"key_not_found","key":%q}`, payer), 7)}
	for _, amount := range []int64{7, 9} {
		ops = append(ops, record(`"outcome":"applied"`, amount),
			client.BatchOp{Op: client.OpAdd, Key: payer, Amount: big.NewInt(-amount)},
			client.BatchOp{Op: client.OpAdd, Key: payee, Amount: big.NewInt(amount)})
	}
	l.write(ops...)
}

// appendBrokenTransfer appends a record whose adds break its minimum or its amounts, as any writer can outside a book.
func (l *ledger) appendBrokenTransfer() {
	payer, payee := accountKeys[1], accountKeys[0]
	record := transfer.Record{Outcome: transfer.Applied, Salt: strings.Repeat("0", 32),
		Adds: []transfer.Add{{Key: payer, Amount: "-7"}, {Key: payee, Amount: "7"}}}
	paid := pick(l.rand, []int64{7, 70})
	if paid == 7 {
		record.Adds[0].Min = "1000000"
	}
	l.write(client.BatchOp{Op: client.OpPut, Key: l.newRecordKey(), Value: record.Encode(), ContentType: integer.TransferContentType},
		client.BatchOp{Op: client.OpAdd, Key: payer, Amount: big.NewInt(-paid)},
		client.BatchOp{Op: client.OpAdd, Key: payee, Amount: big.NewInt(paid)})
}

// replaceRecord deletes or overwrites the record of a transfer.
func (l *ledger) replaceRecord() {
	key := fmt.Sprint(recordPrefix, 1+l.rand.IntN(l.transferIDs+1))
	if l.entries.live(key) != nil {
		l.write(pick(l.rand, []client.BatchOp{{Op: client.OpDelete, Key: key}, {Op: client.OpPut, Key: key, Value: []byte("{}")}}))
	}
}

func (l *ledger) confirmCheckpoint() {
	signed := l.checkpoint()
	note, err := l.auditor.Cosign(signed.Note, time.Now())
	l.must(err)
	l.must(l.admin.PublishAudit(l.t.Context(), l.auditor.Verifier(), note))
	l.audited = signed.Size
}

func (l *ledger) seal() {
	_, err := l.admin.Seal(l.t.Context())
	l.must(err)
}

func (l *ledger) compact() {
	_, err := l.admin.Compact(l.t.Context(), true)
	l.must(err)
}

func (l *ledger) evict() {
	l.seal()
	_, err := l.admin.Tier(l.t.Context(), true)
	l.must(err)
}
