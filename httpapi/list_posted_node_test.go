package httpapi_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// withFields returns the JSON of a transfer with further fields.
func withFields(transfer, fields string) string { return "{" + fields + "," + transfer[1:] }

// apply makes a transfer, and returns the seq of its record.
func (c *caller) apply(transfer string) uint64 {
	c.t.Helper()
	return decode[struct{ Seq uint64 }](c, c.want(200, post(transfer)).has(`"outcome":"applied"`).body).Seq
}

// askIncluded requests some ascending seqs, and returns the response.
func (c *caller) askIncluded(status int, query string, seqs ...uint64) reply {
	c.t.Helper()
	var r stateproof.AnswerRequest
	for _, seq := range seqs {
		r.Included = stateproof.AppendSeq(r.Included, seq)
	}
	return c.want(status, fmt.Sprintf("POST /v1/proof/answer?%s %s", query, r.Append(nil)), "Content-Type: "+stateproof.AnswerMediaType)
}

func TestAnswerAddsTheReservationsOfCaptures(t *testing.T) {
	const query = "values=1&reservations=1"
	admin := startDecidedBook(t)
	reserve := func(id, fields string) { admin.apply(withFields(reservationOf("t/pay/"+id, annEUR, 10), fields)) }
	reserve("cold", `"data":"archived"`)
	admin.want(200, "POST /v1/admin/seal")
	admin.want(200, "POST /v1/admin/tier?evict=1")
	reserve("plain", `"data":"coffee"`)
	reserve("private", `"data":"medicine","subject":"ann"`)
	reserve("described", `"data":"replaced"`)
	reserve("voided", `"data":"cancelled"`)
	reserve("large", `"data":"payout"`)
	seqs := []uint64{
		admin.apply(captureOf("t/pay/cold", shopEUR, 1)),
		admin.apply(captureOf("t/pay/plain", shopEUR, 1)),
		admin.apply(captureOf("t/pay/private", shopEUR, 1)),
		admin.apply(withFields(captureOf("t/pay/described", shopEUR, 1), `"data":"its own"`)),
		admin.apply(voidOf("t/pay/voided")),
		admin.apply(strings.Replace(captureOf("t/pay/large", shopEUR, 1), "[", "["+strings.Repeat(`{"key":"t/w/shop/eur","amount":0},`, 990), 1)),
	}

	admin.isArchiveDown.Store(true)
	admin.askIncluded(200, query, seqs...).has("coffee").lacks("archived")
	admin.isArchiveDown.Store(false)
	testkit.Eventually(t, time.Minute, func() string {
		if !strings.Contains(admin.askIncluded(200, query, seqs...).body, "archived") {
			return "the reservation in the archive"
		}
		return ""
	})

	admin.askIncluded(200, query, seqs...).has("coffee", "medicine", "its own", "payout").lacks("replaced", "cancelled")
	admin.askIncluded(200, "values=1", seqs...).has("its own").lacks("coffee", "medicine")
	admin.askIncluded(http.StatusBadRequest, "reservations=1", seqs...)
	admin.as("narrow", "reader", `,"prefixes":["t/pay/plain+close"],"partial_prefix":true`).askIncluded(200, query, seqs...).has("capture").lacks("coffee", "reserve")

	admin.node.Subjects().ForgetAll()
	admin.isStoreDown.Store(true)
	admin.askIncluded(200, query, seqs...).has("coffee", "t/pay/private/data").lacks("medicine")
	admin.isStoreDown.Store(false)
}
