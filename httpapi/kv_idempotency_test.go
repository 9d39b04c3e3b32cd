package httpapi

import (
	"crypto/sha256"
	"encoding/binary"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// TestRequestHashesAreStable pins the hashes, because a retry may reach a node of another version.
func TestRequestHashesAreStable(t *testing.T) {
	hashOf := func(parts ...any) merkle.Hash {
		var b []byte
		for _, part := range parts {
			if text, ok := part.(string); ok {
				b = append(binary.BigEndian.AppendUint64(b, uint64(len(text))), text...)
			} else {
				b = binary.BigEndian.AppendUint64(b, uint64(part.(int)))
			}
		}
		return sha256.Sum256(b)
	}
	for _, key := range []string{"k", strings.Repeat("k", hashBufferBytes-40), strings.Repeat("k", hashBufferBytes)} {
		cmd := ledger.Command{IdempotencyKey: "once"}
		ri := requestInfo{Request: &http.Request{Method: "PUT",
			Header: http.Header{"Content-Type": {"a/b"}, "If-None-Match": {"*", "x"}, ifUnchanged: {"7"}}}}
		if ri.setRequestHash(&cmd, []byte(key), []byte("v")); cmd.RequestHash != hashOf("PUT", key, "v", 1, "a/b", 0, 2, "*", "x", "7") {
			t.Errorf("the hash of a request with a key of %d bytes has changed", len(key))
		}
		op := ledger.WriteOp{Op: tlog.OpPut, Key: []byte(key), Value: []byte("v"), ContentType: "a/b",
			Conditions: []ledger.Condition{{Kind: ledger.IfMatch, Seqs: []uint64{9}}, {Kind: ledger.IfNoneMatch, Any: true}}}
		if hashOp(&op) != hashOf("\x01", key, "v", "a/b", "\x01\x00\x00\x00\x00\x00\x00\x00\x09", "\x02") {
			t.Errorf("the hash of an operation with a key of %d bytes has changed", len(key))
		}
	}
}

func TestRetentionHeaderOnlyShortens(t *testing.T) {
	o := Options{}.withDefaults()
	for header, want := range map[string]time.Duration{"": 24 * time.Hour, "600": 10 * time.Minute, "4294967295": 24 * time.Hour,
		"0": 0, "-1": 0, "1h": 0, "1 2": 0} {
		if got, err := o.keyRetention(http.Header{retentionHeader: strings.Fields(header)}); got != want || (err != nil) != (want == 0) {
			t.Errorf("%q gives %v, %v, want %v", header, got, err, want)
		}
	}
}

func TestResendHeaders(t *testing.T) {
	o := Options{}.withDefaults()
	for header, want := range map[string]time.Duration{"600;needs-age": 10 * time.Minute, ";needs-age": 24 * time.Hour,
		"0;needs-age": 0, "600;other": 0, ";needs-age ;needs-age": 0} {
		h := http.Header{retentionHeader: strings.Fields(header)}
		if _, err := o.keyRetention(h); err == nil {
			t.Errorf("%q is accepted without an age", header)
		}
		h.Set(resendAgeHeader, "1")
		if got, err := o.keyRetention(h); got != want || (err != nil) != (want == 0) {
			t.Errorf("%q gives %v, %v, want %v", header, got, err, want)
		}
	}

	parse := func(header string) (*command.Resend, error) {
		r := &http.Request{Header: http.Header{resendAgeHeader: strings.Fields(header)}}
		ri := requestInfo{Request: r, start: time.Now().Add(-time.Hour)}
		return ri.parseResend()
	}
	for header, stated := range map[string]time.Duration{"0": 0, "7200000": 2 * time.Hour, "9223372036854775807": maxResendAge} {
		if resend, err := parse(header); err != nil || resend.Age().Truncate(time.Hour) != stated+time.Hour {
			t.Errorf("%q does not give %v and the hour since the request arrived: %v", header, stated, err)
		}
	}
	for _, header := range []string{"-1", "+1", "1.5", "1s", "1 2", "9223372036854775808"} {
		if _, err := parse(header); err == nil {
			t.Errorf("%q is accepted", header)
		}
	}
}

// TestCanonicalHashesAreStable pins the hashes that the ledger stores from feature level 8.
func TestCanonicalHashesAreStable(t *testing.T) {
	batch, err := request.DecodeBatch([]byte(`{"ops":[{"op":"put","key":"k","json":1,"if_match":7},{"op":"add","key":"n","amount":-5,"min":0},
		{"op":"check","key":"c","if_none_match":"*"}]}`), (&Options{MaxKeyBytes: 9, MaxValueBytes: 9, MaxBatchOps: 9}).requestLimits())
	part := func(text string) string { return string(binary.BigEndian.AppendUint64(nil, uint64(len(text)))) + text }
	input := "scribe-batch-v1\n\x02" +
		"\x01\x00" + part("k") + part("application/json") + part("") + "\x00\x01\x01\x00\x00\x01\x07\x011" +
		"\x01\x01\x02-5\x01\x010\x00" + part("n") + part("application/json;kind=balance") + part("") + "\x00\x00\x010" +
		"\x00" + part("c") + part("") + "\x02\x01\x00\x00"
	if err != nil || hashBatch(&batch) != sha256.Sum256([]byte(input)) {
		t.Errorf("the hash of a batch has changed: %v", err)
	}
	for _, header := range []http.Header{{}, {"Content-Type": {"a/b"}, "If-None-Match": {"*"}}, {"If-Match": {`"7", "7-erased"`}}} {
		ri := requestInfo{Request: &http.Request{Method: "PUT", Header: header}}
		conditions, err := ri.parseConditions()
		cmd := ledger.Command{IdempotencyKey: "once", Ops: []ledger.WriteOp{{ContentType: header.Get("Content-Type"), Conditions: conditions}}}
		ri.setSingleHashes(&cmd)
		if err != nil || cmd.Hashes != nil {
			t.Errorf("the usual headers %v need a second hash: %v", header, err)
		}
	}
}
