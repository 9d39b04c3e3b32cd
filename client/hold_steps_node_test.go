package client_test

import (
	"bytes"
	"fmt"
	"math/big"
	"net/http"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func newIncrease(id, step string, amount int64) client.Transfer {
	return client.Transfer{Key: "transfers/" + id, Hold: &client.HoldStep{Action: client.HoldIncrease, Step: step, Amount: big.NewInt(amount)}}
}

func newCapture(id string, step client.HoldStep, amount int64) client.Transfer {
	capture := newHoldStep(id, client.HoldCapture, shopAccount, amount)
	step.Action = client.HoldCapture
	capture.Hold = &step
	return capture
}

func newSweep(id string, upTo int64) client.Transfer {
	return client.Transfer{Key: "transfers/" + id, Sweep: &client.Sweep{From: annAccount, To: shopAccount, UpTo: big.NewInt(upTo)}}
}

func TestEachStepTakesOneRequest(t *testing.T) {
	withEachPayer(t, func(t *testing.T, server *nodetest.Server, o client.Options) {
		requests := 0
		c := connectThrough(server, o, func(r *http.Request, _ []byte) (*http.Response, error) {
			requests++
			return server.Transport.RoundTrip(r)
		})
		wantTransfer(t, c, newHoldStep("h", client.HoldReserve, annAccount, -50), "applied")

		for _, call := range []struct {
			client.Transfer
			want string
		}{
			{newIncrease("h", "i", 10), "applied"},
			{newIncrease("h", "j", 41), "declined:0 by rules"},
			{newCapture("h", client.HoldStep{Step: "a"}, 20), "applied"},
			{newCapture("h", client.HoldStep{Exceed: true}, 45), "applied"},
			{newSweep("s", 30), "applied:30"},
		} {
			requests = 0
			wantTransfer(t, c, call.Transfer, call.want)
			if requests != 1 {
				t.Errorf("%+v took %d requests", call.Transfer, requests)
			}
		}
	})
}

func TestStepsWithASubjectOutlastItsErasure(t *testing.T) {
	withEachPayer(t, func(t *testing.T, server *nodetest.Server, o client.Options) {
		list := client.TransferList{Transfers: []client.Transfer{newHoldStep("h", client.HoldReserve, annAccount, -50),
			newIncrease("h", "i", 10), newCapture("h", client.HoldStep{Step: "a"}, 20), newSweep("s", 30)}}
		for i := range list.Transfers {
			list.Transfers[i].Data, list.Transfers[i].Subject = "note", "ann"
		}

		c := server.Connect(o)
		wantList(t, c, list, "applied", "applied", "applied", "applied:30")
		_, err := c.Erase(t.Context(), client.Subject{Name: "ann"})
		testkit.NoError(t, err)
		wantList(t, c, list, "applied_before", "applied_before", "applied_before", "applied_before:30")
	})
}

func TestAlteredStepsAreRefused(t *testing.T) {
	server, o := startBook(t, nodetest.ServerOptions{})
	wantTransfer(t, server.Client, newPayment("opening", bankAccount, annAccount, 10_000), "applied")

	for i, alteration := range []struct {
		client.Transfer
		old, new string
	}{
		{newIncrease("", "i", 10), `"10"`, `"11"`},
		{newIncrease("", "i", 10), `"step":"i"`, `"step":"j"`},
		{newIncrease("", "i", 10), `"step"`, `"force":true,"step"`},
		{newCapture("", client.HoldStep{Step: "a"}, 10), `,"step":"a"`, ``},
		{newCapture("", client.HoldStep{}, 10), `"capture"`, `"capture","step":"a"`},
		{newCapture("", client.HoldStep{}, 51), `"capture"`, `"capture","exceed":true`},
		{newCapture("", client.HoldStep{Exceed: true}, 51), `"exceed"`, `"force"`},
		{newSweep("", 10), `"10"`, `"11"`},
		{newSweep("", 10), shopAccount, bankAccount},
	} {
		id := fmt.Sprint(i)
		if alteration.Hold != nil {
			wantTransfer(t, server.Client, newHoldStep(id, client.HoldReserve, annAccount, -50), "applied")
		}
		c := connectThrough(server, o, func(r *http.Request, body []byte) (*http.Response, error) {
			if r.URL.Path == "/v1/transfers" {
				r = withBody(r, bytes.Replace(body, []byte(alteration.old), []byte(alteration.new), 1))
			}
			return server.Transport.RoundTrip(r)
		})

		alteration.Key += id
		if result := wantTransfer(t, c, alteration.Transfer, "unknown"); !client.Refused(result.Err) {
			t.Errorf("%s instead of %s: got %v", alteration.new, alteration.old, result.Err)
		}
	}
}
