//go:build sdk

package sdk

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

const (
	commitHeader  = "X-Scribe-Commit"
	subjectHeader = "X-Scribe-Subject"
	otherTime     = "2020-01-01T00:00:00.000000Z"

	saysMismatch     = "does not match the request"
	saysUnshown      = "does not show entry|lacks an entry of the receipt|withholds the proof of a written entry"
	saysWithheld     = "withholds|is proven to be a put of the key"
	saysContradicted = "contradict the transfer's record"
	saysOtherRecord  = "record .*does not match the request"
	saysWrongSum     = "is not the preceding version plus"
	saysOtherEntry   = saysMismatch + "|is the result of another request"
)

func proven(r sdkRequest) sdkRequest { return r.with("prove", true) }

var receiptForgeries = []forgery{
	{name: "size", kind: unknownOutcome, says: "receipt has size 2|receipt " + saysMismatch, prepare: func(f *forger) sdkRequest {
		f.tell(patchResponse(putRoute, object{"size": 2}))
		return f.put("k", "v")
	}},
	{name: "old receipt", kind: unknownOutcome, says: "receipt names (an earlier |an )?entry", prepare: func(f *forger) sdkRequest {
		old := f.store("k", "v")
		f.pin()
		f.tell(patchResponse(batchRoute, object{"first_seq": old, "last_seq": old}))
		return batchRequest(f.put("k", "v"))
	}},
	// The SDKs have no integer to overflow. They ask for these entries, which the node rejects.
	{name: "last seq", kind: unknownOutcome, says: "invalid seq|bad_request", prepare: func(f *forger) sdkRequest {
		f.tell(patchResponse(batchRoute, object{"first_seq": uint64(math.MaxUint64)}))
		return proven(batchRequest(f.put("a", "v"), f.put("b", "v")))
	}},
	{name: "before its condition", kind: unknownOutcome, says: "cannot succeed version|receipt precedes", prepare: func(f *forger) sdkRequest {
		old := f.store("k", "old")
		f.tell(patchResponse(batchRoute, object{"first_seq": old, "last_seq": old}))
		return batchRequest(f.put("k", "new").with("if_seq", old))
	}},
	{name: "repeat of another value", kind: unknownOutcome, says: saysMismatch, prepare: func(f *forger) sdkRequest {
		old := f.store("k", "old")
		f.pin()
		f.tell(patchResponse(batchRoute, object{"first_seq": old, "last_seq": old}))
		return batchRequest(f.put("k", "new")).with("idempotency_key", f.idempotencyKey())
	}},
	{name: "repeat of another type", kind: unknownOutcome, says: saysMismatch, prepare: func(f *forger) sdkRequest {
		old := f.store("k", "v", "Content-Type", "text/html")
		f.pin()
		f.tell(patchResponse(batchRoute, object{"first_seq": old, "last_seq": old}))
		return batchRequest(f.put("k", "v")).with("idempotency_key", f.idempotencyKey())
	}},
	{name: "repeat of another add", kind: unknownOutcome, says: saysOtherEntry, prepare: func(f *forger) sdkRequest {
		old := f.write(proven(f.add("k", "5"))).Seq
		f.openWith(*f.node.Key.Load())
		f.pin()
		f.tell(patchResponse(batchRoute, object{"first_seq": old, "last_seq": old, "balances": []string{"5"}}))
		return f.add("k", "5").with("idempotency_key", f.idempotencyKey())
	}},
	{name: "leaf of the request", kind: unknownOutcome, prepare: func(f *forger) sdkRequest {
		f.tell(setBody(putRoute, "x"), editFields(putRoute, func(receipt object) {
			seq, _ := receipt["seq"].(json.Number).Int64() // A wrong leaf fails with another message.
			micros := e2e.ParseMicros(f.t, receipt["time"].(string))
			leaf := e2e.LeafHash(e2e.Record(1, uint64(seq), micros, f.prefix+"k", "text/plain", "admin", []byte("v")))
			receipt["leaf_hash"] = hex.EncodeToString(leaf[:])
		}))
		return proven(f.put("k", "v").with("content_type", "text/plain"))
	}, says: "does not match the record of entry|proof in the receipt is of another entry|proven entry " + saysMismatch},
	{name: "proof of another entry", kind: unknownOutcome, says: "another entry|want", prepare: func(f *forger) sdkRequest {
		other, err := f.ledger.Put(f.t.Context(), f.prefix+"k", []byte("v"), client.PutOptions{Prove: true})
		testkit.NoError(f.t, err)
		f.tell(patchResponse(putRoute, object{"proof": other.Proof}))
		return proven(f.put("k", "v"))
	}},
	{name: "malformed consistency", kind: unknownOutcome, says: `hash|hex|"consistency" is missing or invalid`, prepare: func(f *forger) sdkRequest {
		f.tell(patchResponse(putRoute, object{"consistency": []string{"zz"}}))
		return proven(f.put("k", "v"))
	}},
	{name: "altered batch", kind: unknownOutcome, says: saysMismatch, prepare: func(f *forger) sdkRequest {
		f.tell(patchOp(1, object{"value": "x", "value_b64": nil}))
		return proven(batchRequest(f.put("a", "v"), f.put("b", "v")))
	}},
	{name: "withheld entry", kind: unknownOutcome, says: saysUnshown, prepare: func(f *forger) sdkRequest {
		f.tell(patchResponse(batchRoute, object{"answer": nil}), withholdEntries())
		return proven(batchRequest(f.put("k", "v")))
	}},
	{name: "other principal", kind: unknownOutcome, says: "was written by|another writer", prepare: func(f *forger) sdkRequest {
		f.write(proven(f.put("k", "v")))
		f.tell(setHeader(putRoute, "Authorization", "Bearer "+f.limitedKey))
		return f.put("k", "v")
	}},
	{name: "dropped write", kind: violation, says: "omits .*(receipt|write)", prepare: func(f *forger) sdkRequest {
		f.tell(patchOp(0, object{"key": f.prefix + "other", "key_b64": nil}))
		f.write(batchRequest(f.put("k", "v")))
		return f.on("get", "k")
	}},
	{name: "dropped subject", kind: unknownOutcome, says: "stored without its subject", prepare: func(f *forger) sdkRequest {
		f.tell(setHeader(subjectRoute, subjectHeader, ""), editRequest(subjectRoute, func(r *http.Request, body []byte) []byte {
			r.URL.Path, r.URL.RawPath = "/v1/kv/"+f.prefix+"k", ""
			return body
		}))
		return f.put("k", "v").with("subject", f.prefix)
	}},
	{name: "other subject", kind: unknownOutcome, says: "another value or subject|" + saysMismatch, prepare: func(f *forger) sdkRequest {
		f.tell(setHeader(subjectRoute, subjectHeader, "other"))
		return f.put("k", "v").with("subject", f.prefix)
	}},
	{name: "encrypted value", kind: unknownOutcome, says: "another value or subject|" + saysMismatch, prepare: func(f *forger) sdkRequest {
		f.tell(setBody(subjectRoute, "x"))
		return f.put("k", "v").with("subject", f.prefix)
	}},
	{name: "encrypted type", kind: unknownOutcome, says: saysMismatch, prepare: func(f *forger) sdkRequest {
		f.tell(setHeader(subjectRoute, "Content-Type", "text/html"))
		return f.put("k", "v").with("subject", f.prefix)
	}},
	{name: "withheld encrypted value", kind: unknownOutcome, says: saysWithheld, prepare: func(f *forger) sdkRequest {
		f.tell(reject(valueRoute, 404, client.CodeVersionNotFound, nil))
		return f.put("k", strings.Repeat("v", 64<<10)).with("subject", f.prefix) // too large for the proof
	}},
}

// rangeTransaction reads the keys under r/, and writes another key.
func (f *forger) rangeTransaction() sdkRequest {
	return sdkRequest{"op": "transact", "ops": []sdkRequest{prefixRequest("range", f.prefix+"r/"), f.put("k", "v")}}
}

// isCheck reports whether an operation of a batch is a check.
func isCheck(op any) bool { return op.(object)["op"] == "check" }

func dropChecks() middleware {
	return editOps(func(ops []any) []any { return slices.DeleteFunc(ops, isCheck) })
}

// rejectCheck rejects a batch because of its first check.
func rejectCheck(seq any) middleware {
	var index int
	findCheck := editOps(func(ops []any) []any {
		index = slices.IndexFunc(ops, isCheck)
		return ops
	})
	return func(next http.RoundTripper) roundTripFunc {
		return findCheck(roundTripFunc(func(r *http.Request) (*http.Response, error) {
			return reject(batchRoute, 412, client.CodePreconditionFailed, object{"op_index": index, "seq": seq})(next)(r)
		}))
	}
}

// repeatedTransaction commits a transaction, and returns a repeat of it that must be proven.
func (f *forger) repeatedTransaction(ops ...sdkRequest) sdkRequest {
	r := sdkRequest{"op": "transact", "ops": ops, "idempotency_key": f.idempotencyKey()}
	f.write(r)
	return proven(r)
}

// swapProof returns a conditional put, whose receipt gets a field of another put's receipt. mode is
// the parameter prove of that put.
func (f *forger) swapProof(field, mode, accessKey string) sdkRequest {
	f.openWith(accessKey)
	var other object
	f.node.Do("PUT", "/v1/kv/"+f.prefix+"other?prove="+mode, nil, "If-None-Match", "*", "Authorization", "Bearer "+accessKey).Decode(&other)
	f.tell(patchResponse(putRoute, object{field: other[field]}))
	return proven(f.put("k", "v").with("if_absent", true))
}

// askAgain are the clients that disregard an attached proof of another write, and ask for their own.
var askAgain = []string{"go", "typescript"}

var conditionForgeries = []forgery{
	{name: "dropped condition", kind: unknownOutcome, says: "although (a|its) condition", prepare: func(f *forger) sdkRequest {
		f.store("k", "old")
		f.tell(setHeader(putRoute, "If-None-Match", ""))
		return proven(f.put("k", "new").with("if_absent", true))
	}},
	{name: "dropped check", kind: unknownOutcome, says: "although (a condition|check 0)", prepare: func(f *forger) sdkRequest {
		f.store("k", "old")
		f.tell(dropChecks())
		return proven(batchRequest(f.on("check", "k").with("if_absent", true), f.put("other", "v")))
	}},
	{name: "state of another write", kind: unknownOutcome, says: "for another state", ignoredBy: askAgain, prepare: func(f *forger) sdkRequest {
		return f.swapProof("state", "state", *f.node.Key.Load())
	}},
	{name: "answer of another write", kind: unknownOutcome, says: "answers another question", ignoredBy: askAgain, prepare: func(f *forger) sdkRequest {
		return f.swapProof("answer", "signed", f.limitedKey)
	}},
	{name: "dropped range check", kind: unknownOutcome, says: "although .*range", prepare: func(f *forger) sdkRequest {
		f.tell(dropChecks(), editOps(func(ops []any) []any {
			f.store("r/phantom", "v")
			return ops
		}))
		return proven(f.rangeTransaction())
	}},
	{name: "range conflict without entry", kind: violation + " " + unknownOutcome, prepare: func(f *forger) sdkRequest {
		f.tell(rejectCheck(nil))
		return f.rangeTransaction()
	}, says: "range check names no entry|contradicts the rejection"},
	{name: "range conflict with other entry", kind: violation + " " + unknownOutcome, prepare: func(f *forger) sdkRequest {
		f.tell(rejectCheck(f.store("outside", "v")))
		return f.rangeTransaction()
	}, says: "did not change the checked range|contradicts the rejection"},
	{name: "rejection of no operation", kind: unknownOutcome, says: "rejection names (an |no )?operation", prepare: func(f *forger) sdkRequest {
		f.tell(reject(batchRoute, 412, client.CodePreconditionFailed, object{"op_index": 2}))
		return batchRequest(f.put("a", "v"), f.put("b", "v"))
	}},
	{name: "rejection of no add", kind: unknownOutcome, prepare: func(f *forger) sdkRequest {
		f.tell(reject(batchRoute, 409, client.CodeBoundViolated, object{"op_index": 0, "key": f.prefix + "a", "balance": "0"}))
		return batchRequest(f.put("a", "v"), f.add("b", "1"))
	}, says: "proven state allows it|contradicts the rejection|an add that was not sent"},
	{name: "checks of an old state", kind: violation, says: "the checks (were evaluated|saw)", prepare: func(f *forger) sdkRequest {
		f.pin()
		f.tell(patchResponse(batchRoute, object{"tree_size": 1}))
		return batchRequest(f.on("check", "k").with("if_absent", true))
	}},
	{name: "earlier commit too large", kind: unknownOutcome, says: "a transaction cannot have", prepare: func(f *forger) sdkRequest {
		r := f.repeatedTransaction(f.put("k", "v"))
		f.tell(patchResponse(lookupRoute, object{"first_seq": 1, "last_seq": 10_001, "count": 10_001}))
		return r
	}},
	{name: "earlier commit withheld", kind: unknownOutcome, says: saysUnshown, prepare: func(f *forger) sdkRequest {
		r := f.repeatedTransaction(f.put("k", "v"))
		f.tell(withholdEntries())
		return r
	}},
	{name: "earlier commit of another time", kind: unknownOutcome, says: "does not belong to the transaction", prepare: func(f *forger) sdkRequest {
		r := f.repeatedTransaction(f.put("k", "v"))
		f.tell(patchResponse(lookupRoute, object{"time": otherTime}))
		return r
	}},
	// The Go client replaces the claimed balances with those of the entries.
	{name: "earlier balance", kind: unknownOutcome, says: "a balance is not that of its entry", ignoredBy: []string{"go"}, prepare: func(f *forger) sdkRequest {
		r := f.repeatedTransaction(f.add("k", "5"))
		f.tell(patchResponse(lookupRoute, object{"balances": []string{"6"}}))
		return r
	}},
}

// bufferPut gives a put to a writer that proves its operations, and returns the request that sends it.
func (f *forger) bufferPut(put sdkRequest) sdkRequest {
	f.open(f.verify.with("access_key", *f.node.Key.Load()).with("unproven_writes", false), f.g.url)
	f.write(sdkRequest{"op": "writer_open", "flush_ms": 3_600_000})
	f.write(put.with("op", "writer_put"))
	return sdkRequest{"op": "writer_close"}
}

var writerForgeries = []forgery{
	// Another access key makes the write, and the receipt is the one that the client's own key would get.
	{name: "writer with other principal", kind: unknownOutcome, prepare: func(f *forger) sdkRequest {
		f.tell(setHeader(streamRoute, "Authorization", "Bearer "+f.limitedKey), editFields(streamRoute, func(receipt object) {
			seq, _ := receipt["seq"].(json.Number).Int64() // A wrong leaf fails with another message.
			e := f.entryAt(uint64(seq))
			leaf := e2e.LeafHash(e2e.Record(1, e.Seq, e.Time.UnixMicro(), e.Key, e.ContentType, "admin", e.Value))
			applyPatch(receipt, object{"principal": "admin", "leaf_hash": hex.EncodeToString(leaf[:])})
		}))
		return f.bufferPut(f.put("k", "v"))
	}, says: "receipt does not match the record of entry|the receipt is that of another entry"},
	{name: "writer with dropped condition", kind: unknownOutcome, says: "although (a|its) condition", prepare: func(f *forger) sdkRequest {
		f.store("k", "old")
		f.tell(editRequest(streamRoute, func(_ *http.Request, line []byte) []byte {
			return editObject(line, func(op object) { delete(op, "if_none_match") })
		}))
		return f.bufferPut(f.put("k", "new").with("if_absent", true))
	}},
}

// payment returns a transfer of 5 from an account that has the given balance.
func (f *forger) payment(balance string, mustExist bool) sdkRequest {
	f.store("from", balance)
	t := sdkTransfer{Key: f.prefix + "transfer", From: f.prefix + "from", To: f.prefix + "to", Amount: 5, Data: "null", IfExists: mustExist}
	return sdkRequest{"op": "pay", "transfers": []sdkTransfer{t}}
}

// afterFalseRecord returns a payment whose record another writer has stored. That record is the payment's
// own, but the credit beside it is the given one, and the debit has no minimum.
func (f *forger) afterFalseRecord(balance string, mustExist bool, payee string, credit int) sdkRequest {
	r := f.payment(balance, mustExist)
	condition := ""
	if mustExist {
		condition = `,"if_exists":true`
	}
	record := fmt.Sprintf(`{"outcome":"applied","adds":[{"key":%q,"amount":"-5","min":"0"},{"key":%q,"amount":"5"%s}],"data":null,"salt":"%032x"}`,
		f.prefix+"from", f.prefix+"to", condition, 1)
	batch := fmt.Appendf(nil, `{"ops":[{"op":"put","key":%q,"value":%q,"content_type":%q},{"op":"add","key":%q,"amount":"-5"},{"op":"add","key":%q,"amount":"%d"}]}`,
		f.prefix+"transfer", record, integer.TransferContentType, f.prefix+"from", f.prefix+payee, credit)
	f.node.Do("POST", "/v1/batch", batch, "Content-Type", "application/json", commitHeader, "1").WantStatus(201)
	return r
}

// statementOfBatch returns the statement of an account whose only version is part of a batch.
func (f *forger) statementOfBatch() sdkRequest {
	f.write(batchRequest(f.add("account", "5"), f.add("other", "-5")))
	return f.on("statement", "account")
}

// unverifiedStatement is statementOfBatch for a client without verifier keys, which still checks that
// the other entries of the batch are in the checkpoint that comes with them.
func (f *forger) unverifiedStatement(lies ...middleware) sdkRequest {
	f.open(sdkRequest{"access_key": *f.node.Key.Load(), "attempts": 1}, f.g.url)
	r := f.statementOfBatch()
	f.tell(lies...)
	return r
}

var paymentForgeries = []forgery{
	{name: "dropped bound", kind: unknownOutcome, says: "violates a bound|outside its bounds", prepare: func(f *forger) sdkRequest {
		f.tell(patchOp(0, object{"min": nil}))
		return f.add("k", "-5").with("min", "0")
	}},
	{name: "sum within a batch", kind: unknownOutcome, says: saysWrongSum, prepare: func(f *forger) sdkRequest {
		f.tell(patchOp(1, object{"amount": "7"}))
		return batchRequest(f.add("k", "1"), f.add("k", "2"))
	}},
	{name: "committed amount", kind: unknownOutcome, says: saysOtherEntry, prepare: func(f *forger) sdkRequest {
		f.tell(patchOp(0, object{"amount": "7"}))
		return proven(f.add("k", "5"))
	}},
	{name: "uncommitted amount", kind: unknownOutcome, says: saysWrongSum, prepare: func(f *forger) sdkRequest {
		f.store("k", "1")
		f.tell(patchOp(0, object{"amount": "7"}), setHeader(batchRoute, commitHeader, ""))
		return proven(f.add("k", "5"))
	}},
	{name: "withheld operand", kind: unknownOutcome, says: saysWithheld, prepare: func(f *forger) sdkRequest {
		f.store("k", "1")
		f.tell(patchOp(0, object{"amount": "7"}), setHeader(batchRoute, commitHeader, ""), reject(valueRoute, 404, client.CodeVersionNotFound, nil))
		return proven(f.add("k", "5"))
	}},
	{name: "redirected transfer", kind: unknownOutcome, says: saysOtherRecord, prepare: func(f *forger) sdkRequest {
		f.tell(patchAdd(1, object{"key": f.prefix + "thief"}))
		return f.payment("5", false)
	}},
	{name: "transfer without its bound", kind: unknownOutcome, says: saysOtherRecord, prepare: func(f *forger) sdkRequest {
		f.tell(patchAdd(0, object{"min": nil}))
		return f.payment("4", false)
	}},
	{name: "transfer without its condition", kind: unknownOutcome, says: saysOtherRecord, prepare: func(f *forger) sdkRequest {
		f.tell(patchAdd(1, object{"if_exists": nil}))
		return f.payment("5", true)
	}},
	{name: "transfer to another account", kind: unknownOutcome, says: "but entry [0-9]+ does not|another key|" + saysContradicted, prepare: func(f *forger) sdkRequest {
		return f.afterFalseRecord("5", false, "thief", 5)
	}},
	{name: "transfer beyond its bound", kind: unknownOutcome, says: "broken a bound|outside the bounds|" + saysContradicted, prepare: func(f *forger) sdkRequest {
		return f.afterFalseRecord("4", false, "to", 5)
	}},
	{name: "transfer of another amount", kind: unknownOutcome, says: "its balance went from|another amount|" + saysContradicted, prepare: func(f *forger) sdkRequest {
		return f.afterFalseRecord("5", false, "to", 7)
	}},
	{name: "transfer to a new account", kind: unknownOutcome, says: "has created|" + saysContradicted, prepare: func(f *forger) sdkRequest {
		return f.afterFalseRecord("5", true, "to", 5)
	}},
	{name: "statement lacks an entry", kind: violation, says: "batch .*lacks (an )?entry", prepare: func(f *forger) sdkRequest {
		r := f.statementOfBatch()
		f.tell(withholdEntries())
		return r
	}},
	{name: "statement with a wider batch", kind: violation, says: "cannot be in the batch", prepare: func(f *forger) sdkRequest {
		earlier := f.store("earlier", "v")
		return f.unverifiedStatement(editFields("GET /v1/history/", func(page object) {
			for _, list := range page {
				if versions, isList := list.([]any); isList {
					versions[0].(object)["batch"] = object{"first_seq": earlier, "count": 3}
				}
			}
		}))
	}},
	{name: "statement with a malformed proof", kind: violation, says: "malformed|truncated", prepare: func(f *forger) sdkRequest {
		return f.unverifiedStatement(editResponse(answerRoute, func(body []byte) []byte { return body[:len(body)/2] }))
	}},
	{name: "statement without a checkpoint", kind: violation, says: "checkpoint", prepare: func(f *forger) sdkRequest {
		return f.unverifiedStatement(editAnswer(func(a *stateproof.Answer) { a.Checkpoint = "none" }))
	}},
	{name: "statement with an altered entry", kind: violation, says: "root|tree", prepare: func(f *forger) sdkRequest {
		return f.unverifiedStatement(editResponse(answerRoute, func(body []byte) []byte {
			return bytes.Replace(body, []byte(f.prefix+"other"), []byte(f.prefix+"thief"), 1)
		}))
	}},
}

// changeLine returns an edit of a watch that changes the object on one line.
func changeLine(i int, edit func(object)) func([][]byte) [][]byte {
	return func(lines [][]byte) [][]byte {
		lines[i] = editObject(lines[i], edit)
		return lines
	}
}

var feedForgeries = []forgery{
	{name: "omitted entry", kind: violation, says: "list omits (an )?entry", prepare: func(f *forger) sdkRequest {
		first := f.store("a", "v")
		f.store("b", "v")
		f.tell(f.editWatch(func(lines [][]byte) [][]byte { return lines[1:] }))
		return f.list("watch").with("from", first).with("count", 1)
	}},
	{name: "entry of another prefix", kind: violation, says: "was not requested|requested prefix", prepare: func(f *forger) sdkRequest {
		first := f.store("a", "v")
		f.store("b", "v")
		f.tell(editRequest(watchRoute, func(r *http.Request, body []byte) []byte {
			r.URL.RawQuery = fmt.Sprintf("from=%d&until=%d", first, first+1)
			return body
		}))
		return prefixRequest("watch", f.prefix+"b").with("from", first).with("count", 1)
	}},
	// The watch starts at the second write, and the gateway calls both writes one batch.
	{name: "invented batch", kind: violation, says: "cannot be one batch", prepare: func(f *forger) sdkRequest {
		first := f.store("a", "v")
		second := f.store("b", "v")
		var entries []*client.Entry
		for _, seq := range []uint64{first, second} {
			e := f.entryAt(seq)
			e.Batch = client.Batch{FirstSeq: first, Count: second - first + 1}
			entries = append(entries, e)
		}
		event, err := json.Marshal(object{"entries": entries})
		testkit.NoError(f.t, err)
		f.tell(respond(watchRoute, 200, http.Header{"X-Scribe-From": {fmt.Sprint(first)}}, append(event, '\n')))
		return f.list("watch_batches").with("from", second).with("count", 1)
	}},
}

const unknownSubject = "0123456789abcdef0123456789abcdef"

// newSubject writes a value of a new subject, and returns its entry.
func (f *forger) newSubject(name string) *client.Entry {
	return f.entryAt(f.store(name, "v", subjectHeader, f.prefix+name))
}

func (f *forger) erase(id string) {
	_, err := f.ledger.Erase(f.t.Context(), client.Subject{ID: id})
	testkit.NoError(f.t, err)
}

// expire replays an expiry, which needs no calendar.
func (f *forger) expire(id string) {
	_, err := f.ledger.ReplaySubject(f.t.Context(), client.SubjectStatus{ID: id, ErasedThrough: erasure.Status{}.ExpiredThrough(0).Erased})
	testkit.NoError(f.t, err)
}

// watchErasure applies change to a new subject, and returns a watch whose event for that is patched.
// The watch gets signed answers, which lack the subject's statuses.
func (f *forger) watchErasure(change func(id string), patch object, more func(id string) middleware) sdkRequest {
	e := f.newSubject("ann")
	change(e.SubjectID)
	f.store("last", "v")
	f.openWith(f.limitedKey)

	lies := []middleware{f.editWatch(changeLine(1, func(event object) { applyPatch(event["erasure"].(object), patch) }))}
	if more != nil {
		lies = append(lies, more(e.SubjectID))
	}
	f.tell(lies...)
	return f.list("watch").with("from", e.Seq).with("count", 2).with("erasures", true)
}

// delayErasure returns a watch with signed answers, in which a subject's erasure follows a value that
// was written after it. The erasure gets the seq of an entry that the client may not see.
func (f *forger) delayErasure(lies ...middleware) sdkRequest {
	old := f.newSubject("ann")
	f.erase(old.SubjectID)
	f.newSubject("ann")
	hidden := f.entryAt(f.node.Put("elsewhere", "v").Seq)
	f.store("last", "v")
	f.openWith(f.limitedKey)

	delay := f.editWatch(func(lines [][]byte) [][]byte {
		lines[1], lines[2] = lines[2], editObject(lines[1], func(event object) {
			applyPatch(event["erasure"].(object), object{"seq": hidden.Seq, "position": hidden.Position()})
		})
		return lines
	})
	f.tell(append(lies, delay)...)
	return f.list("watch").with("from", old.Seq).with("count", 3).with("erasures", true)
}

// callErased returns a watch whose only entry is called an erased value of a subject, which may be nil.
func (f *forger) callErased(seq uint64, subjectID any) sdkRequest {
	f.tell(f.editWatch(changeLine(0, func(entry object) {
		applyPatch(entry, object{"erased": true, "subject_id": subjectID, "value": nil, "value_b64": nil, "subject": nil, "salt": nil})
	})))
	return f.list("watch").with("from", seq).with("count", 1)
}

// substituteReceipt answers each request for a receipt with that of the given subject.
func substituteReceipt(id string) middleware {
	return editRequest(receiptRoute, func(r *http.Request, body []byte) []byte {
		r.URL.Path = "/v1/proof/erasure/" + id
		return body
	})
}

// substituteStatus answers each request for statuses with that of the given subject.
func substituteStatus(id string) middleware {
	return editRequest(statusesRoute, func(_ *http.Request, body []byte) []byte {
		return bytes.ReplaceAll(body, []byte(unknownSubject), []byte(id))
	})
}

// answerWithReceipt answers an erasure with the newest receipt that the subject has now.
func (f *forger) answerWithReceipt(id string) middleware {
	receipt := json.RawMessage(f.node.Get("/v1/proof/erasure/" + id).WantStatus(200).Body)
	body, err := json.Marshal(object{"subject_id": id, "erased_through": 1, "destroyed_through": 1, "hold": false, "receipt": receipt})
	testkit.NoError(f.t, err)
	return respond(eraseRoute, 200, http.Header{"Content-Type": {"application/json"}}, body)
}

const (
	saysUncovered    = "no receipt (covers|has) the erasure|receipt does not cover the erasure"
	saysDelayed      = "proven status precedes|receipt does not cover the erasure"
	saysOtherSubject = "the receipt is (for|that of) (another )?subject"
)

var erasureForgeries = []forgery{
	{name: "erasure of no generation", kind: violation, says: saysUncovered + "|erases nothing", prepare: func(f *forger) sdkRequest {
		return f.watchErasure(f.erase, object{"erased_through": 0}, nil)
	}},
	{name: "erasure of a later generation", kind: violation, says: saysUncovered, prepare: func(f *forger) sdkRequest {
		return f.watchErasure(f.erase, object{"erased_through": 2}, nil)
	}},
	{name: "erasure of a malformed id", kind: violation, says: saysUncovered + "|id of a subject is malformed", prepare: func(f *forger) sdkRequest {
		return f.watchErasure(f.erase, object{"subject_id": "../x"}, nil)
	}},
	{name: "erasure without a receipt", kind: violation, says: saysUncovered + "|has no receipt", prepare: func(f *forger) sdkRequest {
		return f.watchErasure(f.erase, object{"subject_id": unknownSubject}, nil)
	}},
	{name: "erasure with another receipt", kind: violation, says: saysOtherSubject, prepare: func(f *forger) sdkRequest {
		return f.watchErasure(f.erase, object{"subject_id": unknownSubject}, substituteReceipt)
	}},
	{name: "erasure with another status", kind: violation, says: saysUncovered + "|status is that of another", prepare: func(f *forger) sdkRequest {
		return f.watchErasure(f.erase, object{"subject_id": unknownSubject}, substituteStatus)
	}},
	{name: "delayed erasure", kind: violation, says: saysDelayed, prepare: func(f *forger) sdkRequest {
		return f.delayErasure()
	}},
	{name: "delayed erasure with only receipts", kind: violation, says: saysDelayed, prepare: func(f *forger) sdkRequest {
		return f.delayErasure(reject(statusesRoute, 404, client.CodeNoRoute, nil))
	}},
	{name: "expiry as erasure", kind: violation, says: "shows only an expiry|no receipt has", prepare: func(f *forger) sdkRequest {
		return f.watchErasure(f.expire, object{"erased_through": 1}, nil)
	}},
	{name: "hold as erasure", kind: violation, says: "erases nothing", prepare: func(f *forger) sdkRequest {
		e := f.newSubject("ann")
		_, err := f.ledger.Hold(f.t.Context(), client.Subject{ID: e.SubjectID})
		testkit.NoError(f.t, err)
		hold := f.entryAt(f.node.Status().TreeSize - 1)
		f.store("last", "v")

		event, err := json.Marshal(object{"erasure": object{"subject_id": e.SubjectID, "erased_through": 1, "seq": hold.Seq,
			"time": otherTime, "position": hold.Position(), "status": string(hold.Value)}})
		testkit.NoError(f.t, err)
		f.tell(f.editWatch(func(lines [][]byte) [][]byte { return slices.Insert(lines, 1, append(event, '\n')) }))
		return f.list("watch").with("from", e.Seq).with("count", 2).with("erasures", true)
	}},
	// The batch has an entry with another prefix, whose seq the gateway gives to a later erasure.
	{name: "erasure within a batch", kind: violation + " server", says: "or later|out of order", prepare: func(f *forger) sdkRequest {
		id := f.newSubject("ann").SubjectID
		first := f.write(batchRequest(f.put("a", "v"), putRequest("elsewhere", "v"))).FirstSeq
		f.erase(id)
		f.store("last", "v")
		patch := object{"seq": first + 1, "position": f.entryAt(first + 1).Position()}
		f.tell(f.editWatch(changeLine(1, func(event object) { applyPatch(event["erasure"].(object), patch) })))
		return f.list("watch_batches").with("from", first).with("count", 2).with("erasures", true)
	}},
	{name: "live value called erased", kind: violation, says: "has no receipt", prepare: func(f *forger) sdkRequest {
		e := f.newSubject("ann")
		return f.callErased(e.Seq, e.SubjectID)
	}},
	{name: "newer value called erased", kind: violation, says: "after|later|generation", prepare: func(f *forger) sdkRequest {
		f.erase(f.newSubject("ann").SubjectID)
		e := f.newSubject("ann")
		return f.callErased(e.Seq, e.SubjectID)
	}},
	{name: "plain value called erased", kind: violation, says: "subject|not encrypted|does not match its record", prepare: func(f *forger) sdkRequest {
		id := f.newSubject("ann").SubjectID
		f.erase(id)
		return f.callErased(f.store("k", "v"), id)
	}},
	{name: "erased without a subject", kind: violation + " server", says: "subject|not encrypted", prepare: func(f *forger) sdkRequest {
		return f.callErased(f.store("k", "v"), nil)
	}},
	{name: "receipt of another subject", kind: violation, says: saysOtherSubject, prepare: func(f *forger) sdkRequest {
		id := f.newSubject("ann").SubjectID
		f.erase(id)
		f.tell(substituteReceipt(id))
		return sdkRequest{"op": "erasure_receipt", "subject_id": unknownSubject}
	}},
	{name: "erased another subject", kind: violation + " " + unknownOutcome, says: saysOtherSubject, prepare: func(f *forger) sdkRequest {
		f.newSubject("ann")
		f.newSubject("bob")
		f.tell(setBody(eraseRoute, fmt.Sprintf(`{"subject":%q}`, f.prefix+"bob")))
		return sdkRequest{"op": "erase", "subject": f.prefix + "ann"}
	}},
	{name: "erased earlier", kind: violation + " " + unknownOutcome, says: "an earlier erasure|not that of this erasure", prepare: func(f *forger) sdkRequest {
		id := f.newSubject("ann").SubjectID
		f.erase(id)
		f.newSubject("ann")
		f.pin()
		f.tell(f.answerWithReceipt(id))
		return sdkRequest{"op": "erase", "subject_id": id}
	}},
	{name: "only expired", kind: violation + " " + unknownOutcome, says: "an expiry|not that of this erasure", prepare: func(f *forger) sdkRequest {
		id := f.newSubject("ann").SubjectID
		f.expire(id)
		f.tell(f.answerWithReceipt(id))
		return sdkRequest{"op": "erase", "subject_id": id}
	}},
	{name: "records of another subject", kind: violation, says: "not a value of this subject", prepare: func(f *forger) sdkRequest {
		f.newSubject("ann")
		f.newSubject("bob")
		f.tell(setBody("POST /v1/subjects/records", fmt.Sprintf(`{"subject":%q}`, f.prefix+"bob")))
		return sdkRequest{"op": "subject_records", "subject": f.prefix + "ann"}
	}},
}
