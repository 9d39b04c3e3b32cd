package dishonest

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/tlog"
)

// A Client is a verifying client under test, whose only endpoint is the relay.
type Client interface {
	// Open replaces the client with a new one, as a new process would.
	Open(Identity)
	// Do makes a call. Its result has all entries that a list has yielded before an error.
	Do(Call) Result
	// Supports reports whether the client has the call, with all the options that are set.
	Supports(Call) bool
}

// An Identity is all that a new client knows.
type Identity struct {
	AccessKey, VerifierKey string
	Pin                    tlog.Checkpoint // zero for none
	UnprovenWrites         bool            // the client proves a write only if the call has Prove

	// Only SearchFailures sets these.
	Transport   Transport
	SkipsProofs bool // the client gets no verifier key, unless it needs one
}

// An Op is a kind of call.
type Op string

// The calls of LibraryOps, each with the fields that it can have.
const (
	Get          Op = "get"        // Key, with AsOf or AsOfTime
	GetStream    Op = "get_stream" // likewise
	GetMany      Op = "get_many"   // Keys, with AsOf or AsOfTime
	History      Op = "history"    // Key, with AsOf or a period
	Range        Op = "range"      // Prefix, with AsOf or AsOfTime
	Query        Op = "query"      // Index and Eq, with AsOf or AsOfTime
	Entries      Op = "entries"    // Prefix, with From or After
	Watch        Op = "watch"      // likewise; it ends after Limit entries
	WatchBatches Op = "watch_batches"
	Statement    Op = "statement" // Key, with AsOf or a period
	Evidence     Op = "evidence"  // Prefix, or Index and Eq, with AsOfTime
	Put          Op = "put"       // one of Writes
	PutStream    Op = "put_stream"
	Delete       Op = "delete"
	Add          Op = "add"
	Batch        Op = "batch"
	Transact     Op = "transact"     // reads Keys, and then makes Writes
	Pay          Op = "pay"          // one of Transfers as a single call, or several as a list
	ChangeTerms  Op = "change_terms" // of the account Key, to Terms
	Erase        Op = "erase"        // the subject Key

	Audited        Op = "audited"         // reads Key, and asks about the auditor Eq
	SubjectRecords Op = "subject_records" // of the subject Key
	ErasureReceipt Op = "erasure_receipt" // of the subject with the id Key
	BulkWrite      Op = "bulk_write"      // Writes, with a Writer
)

// LibraryOps are the calls that every client library has.
var LibraryOps = []Op{Get, GetStream, GetMany, History, Range, Query, Entries, Watch, WatchBatches, Statement, Evidence,
	Put, PutStream, Delete, Add, Batch, Transact, Pay, Reserve, Capture, Void, ChangeTerms,
	Erase, Audited, SubjectRecords, ErasureReceipt, BulkWrite}

// The calls of a hold, which are among LibraryOps. Each has one of Transfers, with the hold's key and the adds
// that its caller gives. Its result has one of Outcomes.
const (
	Reserve Op = "reserve" // for an hour
	Capture Op = "capture"
	Void    Op = "void"
)

var holdOps = []Op{Reserve, Capture, Void}

// The calls of TypeScriptOps.
const (
	Verify     Op = "verify" // the newest version of Key, which may be a delete
	Checkpoint Op = "checkpoint"
)

// TypeScriptOps are the calls that the Go client and the TypeScript SDK have, but the Python SDK lacks.
var TypeScriptOps = []Op{Verify, Checkpoint}

// The calls of FailureOps.
const (
	// Buffer gives Writes to a writer. It flushes once after the first half of them, and twice at the
	// end. Its result has Reports, and the error of the last flush.
	Buffer     Op = "buffer"
	Concurrent Op = "concurrent" // Calls; its result has Results
)

// FailureOps are the calls of every client library that only SearchFailures makes.
var FailureOps = []Op{Buffer, Concurrent}

// The calls that only the Go client and the commands have.
const (
	VerifyLatest    Op = "verify_latest"
	VerifyRange     Op = "verify_range"
	SizeBefore      Op = "size_before" // ToTime
	KeyPrefixes     Op = "key_prefixes"
	Books           Op = "books" // a period
	PeriodStatement Op = "period_statement"
)

// A Call is one call of a client. Its JSON form is the request to the driver of an SDK. A field with
// its zero value takes the client's default.
type Call struct {
	Op      Op       `json:"op"`
	Key     string   `json:"key,omitzero"`
	Keys    []string `json:"keys,omitzero"`
	Prefix  string   `json:"prefix,omitzero"`
	Index   string   `json:"index,omitzero"`
	Eq      string   `json:"eq,omitzero"`
	History bool     `json:"history,omitzero"` // of a query or an evidence file

	AsOf     *uint64   `json:"as_of,omitzero"` // the last seq that a read sees
	AsOfTime time.Time `json:"as_of_time,omitzero"`
	FromTime time.Time `json:"from_time,omitzero"`
	ToTime   time.Time `json:"to_time,omitzero"`
	Stale    bool      `json:"stale,omitzero"`
	// InclusionOnly settles for the proof that each version is in the ledger. Only the Go client gets it.
	InclusionOnly bool `json:"inclusion_only,omitzero"`

	From     *uint64 `json:"from,omitzero"`
	After    string  `json:"after,omitzero"` // a cursor, or the position of a feed
	Reverse  bool    `json:"reverse,omitzero"`
	KeysOnly bool    `json:"keys_only,omitzero"`
	Limit    uint64  `json:"limit,omitzero"` // counts the events of WatchBatches
	PageSize uint64  `json:"page_size,omitzero"`

	Writes    []Write    `json:"writes,omitzero"`
	Prove     bool       `json:"prove,omitzero"`
	Transfers []Transfer `json:"transfers,omitzero"`
	Terms     Terms      `json:"terms,omitzero"`

	IdempotencyKey string `json:"idempotency_key,omitzero"` // of a put, a delete, an add or a batch
	Calls          []Call `json:"calls,omitzero"`
}

func (c Call) String() string { return describe(c) }

func (c *Call) isFeed() bool { return slices.Contains([]Op{Entries, Watch, WatchBatches}, c.Op) }

// A Write is an operation of a batch, or an add of a transfer. No put has or inherits a subject.
type Write struct {
	Op       string  `json:"op"` // put, delete, add or check
	Key      string  `json:"key"`
	Value    string  `json:"value,omitzero"`
	Amount   int64   `json:"amount,omitzero"`
	Min      *int64  `json:"min,omitzero"`
	Max      *int64  `json:"max,omitzero"`
	IfSeq    *uint64 `json:"if_seq,omitzero"`
	IfAbsent bool    `json:"if_absent,omitzero"`
	IfExists bool    `json:"if_exists,omitzero"`
}

// A Transfer has no data and no subject.
type Transfer struct {
	Key  string  `json:"key"`
	Adds []Write `json:"adds"`
}

// A Claim is what a client states about the proof of a result. It is zero for an unproven one.
type Claim struct {
	Checkpoint uint64  `json:"checkpoint,omitzero"` // the size of the checkpoint
	AsOf       *uint64 `json:"as_of,omitzero"`      // the size of the state, if the result is current
}

// An Item is an entry of a result.
type Item struct {
	Key     string  `json:"key"`
	Seq     uint64  `json:"seq"`
	Deleted bool    `json:"deleted,omitzero"`
	Value   *string `json:"value,omitzero"`
	Erased  bool    `json:"erased,omitzero"`
	Claim
	// Cursor continues the list after this item. In a feed, it is the item's position.
	Cursor   string `json:"cursor,omitzero"`
	Event    int    `json:"event,omitzero"`    // of WatchBatches, from 0
	Amount   *int64 `json:"amount,omitzero"`   // of a statement's line
	Transfer string `json:"transfer,omitzero"` // likewise
}

// Coverage is that of a query.
type Coverage struct {
	Uncovered uint64 `json:"uncovered"`
	Exact     bool   `json:"exact"`
}

// A Failure is the error of a call or a transfer. It is zero after a success.
type Failure struct {
	Error   FailureKind `json:"error,omitzero"`
	Message string      `json:"message,omitzero"`

	IsUnknown      bool   `json:"unknown,omitzero"` // the write may have been applied
	IdempotencyKey string `json:"idempotency_key,omitzero"`
	// IsRepeatable indicates that the time for a repeat with that key has not ended, by the client's clock.
	IsRepeatable bool `json:"repeatable,omitzero"`
}

// A FailureKind classifies an error.
type FailureKind string

// The kinds of errors.
const (
	// Violation is an error that accuses the server, also as the cause of an unknown outcome.
	Violation FailureKind = "violation"
	// Rejected is a rejection of a write for a condition, a bound or a missing key.
	Rejected FailureKind = "rejected"
	// Erased is the error of a get whose value is erased.
	Erased FailureKind = "erased"
	// HoldNotFound and HoldExceeded are the errors of a capture with those codes.
	HoldNotFound FailureKind = "hold_not_found"
	HoldExceeded FailureKind = "hold_exceeded"
	// Failed is any other error of the client.
	Failed FailureKind = "failed"
)

// An Outcome is the result of a transfer.
type Outcome struct {
	Outcome         string `json:"outcome"`
	Seq             uint64 `json:"seq,omitzero"`
	AmountsUnproven bool   `json:"amounts_unproven,omitzero"`
	Failure
}

// A Result is all that a call has returned. Its JSON form is the response of the driver of an SDK.
type Result struct {
	Items    []Item    `json:"items,omitzero"` // an absent key has none
	Claim              // of the whole read, of a receipt or of a rejection, if the client states it
	Coverage *Coverage `json:"coverage,omitzero"`
	// Next is a position from which a feed may continue, if that is not the cursor of its last item.
	Next string `json:"next,omitzero"`
	// IsPartial indicates that a list has ended before its limit, and says that more follows.
	IsPartial bool `json:"partial,omitzero"`
	// End is the exclusive end of the period that an evidence file of a key range states.
	End time.Time `json:"end,omitzero"`

	Seq      *uint64   `json:"seq,omitzero"`      // of a write's first entry, or a size
	Balances []int64   `json:"balances,omitzero"` // after each add
	Repeated bool      `json:"repeated,omitzero"`
	Outcomes []Outcome `json:"outcomes,omitzero"`
	Terms    Terms     `json:"terms,omitzero"`
	Report   *Report   `json:"report,omitzero"`

	Results []Result           `json:"results,omitzero"`
	Reports map[string]Failure `json:"reports,omitzero"` // the outcomes that a writer has reported, by key

	Prefixes  []string `json:"prefixes,omitzero"`
	IsAudited bool     `json:"audited,omitzero"`
	Failure
}

func (r Result) String() string { return describe(r) }

// A Report is the result of Books or PeriodStatement.
type Report struct {
	Opening, Closing map[string]int64 // by account
	FirstSeq, EndSeq uint64           // of Books
	Changes          []uint64         // the seqs of the changes without a transfer
	Replaced         []uint64         // the seqs of the entries that have replaced a record
	Pin              uint64           // the size of the client's pin after the report
	MayLackEnd       bool             // the report warns that no proven entry follows its period
}

func describe(v any) string {
	text, _ := json.Marshal(v) // It has only plain fields.
	const maxBytes = 3000
	return string(text[:min(len(text), maxBytes)])
}
