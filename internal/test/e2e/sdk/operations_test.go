//go:build sdk

package sdk

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// sdkOneNode runs every operation with and without verification.
func sdkOneNode(t *testing.T) {
	node := e2e.Start(t, e2e.Options{})
	ledger := newLedgerReader(t, client.Options{}, node.URL(""))
	modes := map[string]sdkRequest{"unverified": nil, "verified": {"verify": []string{node.VerifierKey()}}}
	forEachLanguage(t, func(t *testing.T, d *driver) {
		for mode, options := range modes {
			d.open(options, node.URL(""))
			for name, check := range map[string]func(*session){
				"keys": (*session).checkKeys, "dot-keys": (*session).checkDotKeys, "conditions": (*session).checkConditions,
				"lists": (*session).checkLists, "filters": (*session).checkFilters, "batches": (*session).checkBatches,
				"bulk": (*session).checkBulk, "large": (*session).checkLargeValue, "whole-batches": (*session).checkWholeBatches,
			} {
				t.Run(mode+"/"+name, func(t *testing.T) { check(newSession(t, d, node, ledger)) })
			}
		}
	})
}

// A session is a subtest that uses a driver on its own keys of a shared ledger.
type session struct {
	driver
	node   *e2e.Process
	ledger *ledgerReader
	prefix string
}

func newSession(t *testing.T, d *driver, node *e2e.Process, ledger *ledgerReader) *session {
	return &session{*d.in(t), node, ledger, t.Name() + "/"}
}

func (s *session) put(key, value string) sdkRequest { return putRequest(s.prefix+key, value) }

func (s *session) on(op, key string) sdkRequest { return keyRequest(op, s.prefix+key) }

func (s *session) list(op string) sdkRequest { return prefixRequest(op, s.prefix) }

// check sends reads, and compares their results with the ledger.
func (s *session) check(reads ...sdkRequest) {
	s.t.Helper()
	s.wantRead(s.ledger.entries(s.t), reads...)
}

func (s *session) wantWrites(want ...string) []uint64 {
	s.t.Helper()
	return s.ledger.wantWrites(s.t, s.prefix, want...)
}

func (s *session) checkKeys() {
	var writes []string
	var seqs []uint64
	var keys [][]byte
	for _, key := range []string{"a/b", "a//b/", "100%", "%2F%zz", "a+b c", "../x", "./.", "a/..", "?x=1&y#z;", "é😀", "～", "\xff\x00\xfe",
		"\"\\\r\n<", strings.Repeat("\xfe", 4096-len(s.prefix))} {
		value := "\ufeff" + key[:min(len(key), 20)]
		seqs, writes = append(seqs, s.write(s.put(key, value)).Seq), append(writes, key+"="+value)
		keys = append(keys, []byte(s.prefix+key))
	}
	for _, key := range keys {
		s.check(keyRequest("get", string(key)))
	}
	for _, i := range []int{3, 4, 5, 8, 11} { // in the other routes, and in a query
		s.check(keyRequest("history", string(keys[i])), prefixRequest("range", string(keys[i])))
	}
	wantSeqs(s.t, seqs, s.wantWrites(writes...))
	s.check(s.list("range").with("page_size", 5), sdkRequest{"op": "get_many", "keys": append(keys[10:], []byte(s.prefix+"absent"), keys[10])},
		s.list("range").with("start", keys[4]).with("end", keys[11]))
	s.wantError(putRequest("", "value"), "invalid server")
	s.wantError(putRequest(strings.Repeat("k", 4097), "value"), "invalid server")
}

// checkDotKeys uses the keys that URL libraries remove from a path, even if they are escaped.
func (s *session) checkDotKeys() {
	for _, key := range []string{".", "..", "/"} {
		seq := s.write(putRequest(key, s.prefix)).Seq
		if e := s.ledger.entries(s.t)[seq]; e.Key != key {
			s.t.Errorf("a put of %q wrote %q", key, e.Key)
		}
		s.check(keyRequest("get", key), keyRequest("history", key))
		s.write(keyRequest("delete", key))
		s.check(keyRequest("get", key))
	}
}

func (s *session) checkConditions() {
	s.check(s.on("get", "k"), s.on("history", "k"))
	if a := s.wantError(s.on("delete", "k"), "server"); a.Code != "key_not_found" {
		s.t.Errorf("deleting an absent key: %v", a)
	}
	first := s.write(s.put("k", "").with("if_absent", true)).Seq
	s.check(s.on("get", "k"))
	s.wantError(s.put("k", "no").with("if_absent", true), "condition_failed")
	update := s.put("k", "{}").with("if_seq", first).with("content_type", "application/json").with("prove", true).
		with("idempotency_key", fmt.Sprint("update-", first))
	second := s.write(update).Seq
	if again := s.write(update).Seq; again != second {
		s.t.Errorf("a repeated put has seq %d, want %d", again, second)
	}
	if a := s.wantError(update.with("value", []byte("[]")), "server"); a.Code != "idempotency_mismatch" {
		s.t.Errorf("reusing an idempotency key: %v", a)
	}
	if got := s.ledger.entries(s.t)[second].ContentType; got != "application/json" {
		s.t.Errorf("the content type is %q", got)
	}
	s.check(s.on("get", "k"))
	s.wantError(s.put("k", "no").with("if_seq", first), "condition_failed")
	s.wantError(s.on("delete", "k").with("if_seq", first), "condition_failed")
	third := s.write(s.on("delete", "k").with("if_seq", second)).Seq
	s.check(s.on("get", "k"), s.on("history", "k"))
	wantSeqs(s.t, []uint64{first, second, third}, s.wantWrites("k=", "k={}", "k deleted"))
}

// checkLists pages through versions that are in sealed segments and in memory, now and in the past.
func (s *session) checkLists() {
	var seqs []uint64
	for round, keys := range []string{"abcdea", "abfa", "ag"} {
		if round > 0 {
			s.node.Seal()
		}
		for _, key := range keys {
			seqs = append(seqs, s.write(s.put(string(key), fmt.Sprint(len(seqs)))).Seq)
		}
		s.write(s.on("delete", "cde"[round:round+1]))
	}
	get, keys, at := s.on("get", "a"), s.list("range").with("page_size", 2), s.ledger.entries(s.t)[seqs[6]].Time
	s.check(get, s.on("get", "b"), s.on("get", "c"), s.on("history", "a").with("page_size", 2), s.on("history", "c"),
		get.with("seq", seqs[5]), get.with("seq", seqs[1]), get.with("as_of", seqs[5]), get.with("as_of", seqs[5]-1),
		s.on("get", "g").with("as_of", seqs[5]), get.with("as_of_time", at), get.with("as_of_time", at.Add(-time.Microsecond)),
		keys, keys.with("reverse", true), keys.with("as_of", seqs[4]), keys.with("as_of", seqs[7]).with("reverse", true),
		keys.with("as_of_time", at), prefixRequest("range", s.prefix+"none"),
		sdkRequest{"op": "range", "start": []byte(s.prefix + "b"), "end": []byte(s.prefix + "g")},
		s.list("entries").with("from", seqs[0]).with("page_size", 4),
		s.list("watch").with("from", seqs[2]).with("count", 13))
	s.checkGrowing(sdkRequest{"op": "entries", "from": seqs[3]})
}

// checkGrowing is like check for a read that also sees the key filters, which the node records in
// the background. The result must be correct for a state that the ledger had during the read.
func (s *session) checkGrowing(r sdkRequest) {
	s.t.Helper()
	before := len(s.ledger.entries(s.t))
	got, a := s.read(r)
	entries := s.ledger.entries(s.t)
	for size := before; size <= len(entries); size++ {
		if a.Kind == "" && slices.Equal(got, r.correctResult(entries[:size])) {
			return
		}
	}
	s.t.Errorf("%v: %v\ngot  %.200q\nwant %.200q", r, a, got, r.correctResult(entries))
}

func (s *session) checkFilters() {
	for i, value := range []string{`{"amount":5,"tags":["a"]}`, `{"amount":50,"tags":["a b+"]}`, `{"amount":70,"tags":[]}`, `not JSON`} {
		s.write(s.put(fmt.Sprint(i), value))
	}
	all := s.list("range").correctResult(s.ledger.entries(s.t))
	for _, c := range []struct{ filter, want []string }{
		{[]string{"amount > 10"}, all[1:3]},
		{[]string{"amount > 10 or amount == 5", `"a b+" in tags`}, all[1:2]},
		{[]string{"amount > 100"}, nil},
	} {
		if got, a := s.read(s.list("range").with("filter", c.filter).with("page_size", 1)); a.Kind != "" || !slices.Equal(got, c.want) {
			s.t.Errorf("filter %q: got %v, want %q", c.filter, a, c.want)
		}
	}
	s.wantError(s.list("range").with("filter", []string{"amount >"}), "invalid server")
}

func (s *session) checkBatches() {
	first := s.write(batchRequest(s.put("a", "1").with("if_absent", true), s.put("\xff", "\xfe"))).FirstSeq
	s.wantError(batchRequest(s.put("b", "no"), s.on("check", "a").with("if_absent", true)), "condition_failed")
	s.wantError(batchRequest(s.put("b", "no"), s.put("a", "no").with("if_seq", first+1)), "condition_failed")
	second := batchRequest(s.on("check", "a").with("if_seq", first), s.on("delete", "\xff"), s.put("b", "")).
		with("idempotency_key", fmt.Sprint("batch-", first))
	seqs := []uint64{first, s.write(second).FirstSeq, s.write(second).FirstSeq}
	s.write(transferRequest(s.prefix+"a", s.prefix+"c", 3))
	written := s.wantWrites("a=1", "\xff=\xfe", "\xff deleted", "b=", "a=-2", "c=3")
	wantSeqs(s.t, seqs, []uint64{written[0], written[2], written[2]})
}

func (s *session) checkBulk() {
	r := s.list("bulk").with("count", 300) // more than a tile
	receipt := s.write(r)
	s.ledger.wantBulk(s.t, r, receipt)
	s.check(s.list("range").with("page_size", 200), s.list("entries").with("from", receipt.Seqs[0]))
}

func (s *session) checkLargeValue() {
	value, dir := make([]byte, 1<<20+1), s.t.TempDir()
	_, _ = rand.NewChaCha8([32]byte{}).Read(value) // It never fails.
	if err := os.WriteFile(filepath.Join(dir, "in"), value, 0o600); err != nil {
		s.t.Fatal(err)
	}
	seq := s.write(s.on("put_file", "k").with("path", filepath.Join(dir, "in"))).Seq
	wantSeqs(s.t, []uint64{seq}, s.wantWrites("k="+abbreviate(value)))
	s.check(s.on("get_file", "k").with("path", filepath.Join(dir, "out")), s.on("get", "k"))
}

// checkWholeBatches checks that entries name their batch, and that a watch can group them by it.
func (s *session) checkWholeBatches() {
	first := s.write(batchRequest(s.put("a", "1"), putRequest("elsewhere", "2"), s.put("b", "3"))).FirstSeq
	s.write(s.put("a", "4"))
	second := s.write(batchRequest(s.on("delete", "a"), s.put("c", "5"))).FirstSeq
	x, y := client.Batch{FirstSeq: first, Count: 3}, client.Batch{FirstSeq: second, Count: 2}
	watch := s.list("watch").with("from", first).with("count", 5)
	wantBatches := func(r sdkRequest, want ...client.Batch) {
		var got []sdkEntry
		if s.decode(r, &got); !slices.EqualFunc(got, want, func(e sdkEntry, b client.Batch) bool { return e.Batch == b }) {
			s.t.Errorf("%v: got %v, want the batches %v", r, got, want)
		}
	}
	wantBatches(s.on("history", "a"), y, client.Batch{}, x)
	wantBatches(s.list("entries").with("from", first), x, x, client.Batch{}, y, y)
	wantBatches(watch, x, x, client.Batch{}, y, y)

	all := watch.correctResult(s.ledger.entries(s.t))
	for _, from := range []uint64{first, first + 2} { // A watch from inside a batch gets all of it.
		var got [][]*sdkEntry
		s.decode(s.list("watch_batches").with("from", from).with("count", 3), &got)
		if want := [][]string{all[:2], all[2:3], all[3:]}; fmt.Sprint(got) != fmt.Sprint(want) {
			s.t.Errorf("the batches from %d are %v, want %v", from, got, want)
		}
	}
}
