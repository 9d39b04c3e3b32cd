package dishonest

import (
	"encoding/json"
	"maps"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/payments/integer"
)

// An entryList is a state of the ledger: its first entries, indexed by seq. Its methods compute the
// true results by plain searches, and share no code with the clients.
type entryList []*client.Entry

// before returns the state that ends just before a time.
func (s entryList) before(t time.Time) entryList {
	return s[:sort.Search(len(s), func(i int) bool { return !s[i].Time.Before(t) })]
}

// changes returns the puts and deletes of the application's keys with a prefix.
func (s entryList) changes(prefix string) entryList {
	return filter(s, func(e *client.Entry) bool { return isApplicationKey(e.Key) && strings.HasPrefix(e.Key, prefix) })
}

func isApplicationKey(key string) bool {
	return strings.HasPrefix(key, shopPrefix) || key == foreignKey
}

// versions returns the versions of a key, oldest first.
func (s entryList) versions(key string) entryList {
	return filter(s, func(e *client.Entry) bool { return e.Key == key })
}

// newest returns the newest version of a key, or nil.
func (s entryList) newest(key string) *client.Entry {
	for _, e := range slices.Backward(s) {
		if e.Key == key {
			return e
		}
	}
	return nil
}

// live returns the newest version of a key, or nil if that is no put.
func (s entryList) live(key string) *client.Entry {
	if e := s.newest(key); e != nil && e.Op == client.OpPut {
		return e
	}
	return nil
}

// newestByKey returns the newest version of each key with a prefix, in key order.
func (s entryList) newestByKey(prefix string) (list entryList) {
	newest := map[string]*client.Entry{}
	for _, e := range s.changes(prefix) {
		newest[e.Key] = e
	}
	for _, key := range slices.Sorted(maps.Keys(newest)) {
		list = append(list, newest[key])
	}
	return list
}

func (s entryList) puts() entryList {
	return filter(s, func(e *client.Entry) bool { return e.Op == client.OpPut })
}

// balance returns the balance of an account, which is 0 without a live version.
func (s entryList) balance(key string) int64 {
	e := s.live(key)
	if e == nil {
		return 0
	}
	balance, _ := strconv.ParseInt(string(e.Value), 10, 64) // Accounts have only integers.
	return balance
}

// amountOf returns the change that the entry seq makes to its account.
func (s entryList) amountOf(seq uint64) int64 {
	return s[:seq+1].balance(s[seq].Key) - s[:seq].balance(s[seq].Key)
}

// query returns the results of a query, and the number of documents that the index cannot evaluate.
func (s entryList) query(color string, withHistory bool) (results entryList, uncovered uint64) {
	documents := s.newestByKey(documentPrefix).puts()
	if withHistory {
		documents = s.changes(documentPrefix).puts()
		slices.SortStableFunc(documents, func(a, b *client.Entry) int { return strings.Compare(a.Key, b.Key) })
	}
	for _, e := range documents {
		switch {
		case e.SubjectID != "":
			uncovered++
		case strings.Contains(string(e.Value), strconv.Quote(color)):
			results = append(results, e)
		}
	}
	return results, uncovered
}

// A record is the stored form of a transfer.
type record struct {
	Outcome, Salt string
	Hold          struct{ Action, Timeout string }
	Data          json.RawMessage
	HasSubject    bool `json:"has_subject"`
	Adds          []struct {
		Key      string
		Amount   int64  `json:",string"`
		Min, Max *int64 `json:",string"`
		IfExists bool   `json:"if_exists"`
		Force    bool
	}
}

// recordAt returns the record in the entry seq, or nil if that has none.
func (s entryList) recordAt(seq uint64) *record {
	r := new(record)
	if seq >= uint64(len(s)) || s[seq].ContentType != integer.TransferContentType || json.Unmarshal(s[seq].Value, r) != nil {
		return nil
	}
	return r
}

func (r *record) toWrites() (adds []Write) {
	for _, add := range r.Adds {
		adds = append(adds, Write{Op: "add", Key: add.Key, Amount: add.Amount, Min: add.Min, Max: add.Max, IfExists: add.IfExists})
	}
	return adds
}

// firstAddSeq returns the seq of the first add of r, which is the entry seq.
func (r *record) firstAddSeq(seq uint64) uint64 {
	if r.HasSubject {
		return seq + 2
	}
	return seq + 1
}

// isPaid reports whether the entry seq is an applied record, and its adds follow it within their bounds.
func (s entryList) isPaid(seq uint64) bool {
	r := s.recordAt(seq)
	return r != nil && r.Outcome == "applied" && s.hasWritesAt(r.firstAddSeq(seq), r.toWrites()) && s[:seq].allows(r.toWrites())
}

// transferOf returns the seq of the applied record that claims the entry seq with its amount.
func (s entryList) transferOf(seq uint64) (recordSeq uint64, exists bool) {
	const maxDistance = 3 // the data and two adds
	for distance := uint64(1); distance <= min(maxDistance, seq); distance++ {
		if r := s.recordAt(seq - distance); r != nil {
			i := seq - r.firstAddSeq(seq-distance)
			isAdd := r.Outcome == "applied" && i < uint64(len(r.Adds))
			return seq - distance, isAdd && r.Adds[i].Key == s[seq].Key && r.Adds[i].Amount == s.amountOf(seq)
		}
	}
	return 0, false
}

// hasWritesAt reports whether the entries from seq on are the results of the writes.
func (s entryList) hasWritesAt(seq uint64, writes []Write) bool {
	for _, w := range filter(writes, func(w Write) bool { return w.Op != "check" }) {
		if seq >= uint64(len(s)) || s[seq].Key != w.Key {
			return false
		}
		e := s[seq]
		isResult := map[string]bool{
			"put":    e.Op == client.OpPut && string(e.Value) == w.Value,
			"delete": e.Op == client.OpDelete,
			"add":    e.Op == client.OpPut && s.amountOf(seq) == w.Amount,
		}
		if !isResult[w.Op] {
			return false
		}
		seq++
	}
	return true
}

// allows reports whether the conditions and bounds of a batch hold in s. No two of its writes have one key.
func (s entryList) allows(writes []Write) bool {
	return !slices.ContainsFunc(writes, func(w Write) bool {
		live, balance := s.live(w.Key), s.balance(w.Key)+w.Amount
		needsVersion := w.IfExists || w.IfSeq != nil || w.Op == "delete"
		return (live == nil && needsVersion) ||
			(live != nil && w.IfAbsent) ||
			(live != nil && w.IfSeq != nil && live.Seq != *w.IfSeq) ||
			(w.Min != nil && balance < *w.Min) ||
			(w.Max != nil && balance > *w.Max)
	})
}

func (s entryList) seqs() (seqs []uint64) {
	for _, e := range s {
		seqs = append(seqs, e.Seq)
	}
	return seqs
}
