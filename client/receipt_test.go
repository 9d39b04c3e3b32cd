package client

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// The forgeries that concern all clients are in the scenario forged-writes of internal/test/e2e/sdk.

// wantRefused checks that err accuses the server, with the given text.
func wantRefused(t *testing.T, err error, text string) {
	t.Helper()
	if !Refused(err) || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want a rejection with %q", err, text)
	}
}

// A handlerTransport serves requests with a handler, without a connection.
type handlerTransport http.HandlerFunc

func (h handlerTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.RequestURI = r.URL.RequestURI()
	recorder := httptest.NewRecorder()
	h(recorder, r)
	return recorder.Result(), nil
}

// relayedClient returns a verifying client whose requests to a filled fake pass through relay.
func relayedClient(t *testing.T, relay func(f *fake, w http.ResponseWriter, r *http.Request)) (*fake, *Client) {
	f, _, key := signedFake(t, Options{})
	transport := handlerTransport(func(w http.ResponseWriter, r *http.Request) { relay(f, w, r) })
	return f, f.client(Options{Verifiers: []string{key.Verifier()}, HTTPClient: &http.Client{Transport: transport}})
}

func TestReceiptOfTruncatedUploadIsRejected(t *testing.T) {
	_, c := relayedClient(t, func(f *fake, w http.ResponseWriter, r *http.Request) {
		r.Body = io.NopCloser(io.LimitReader(r.Body, 2))
		f.ServeHTTP(w, r)
	})
	_, err := c.PutReader(t.Context(), "k", strings.NewReader("1000"), PutOptions{})
	wantRefused(t, err, "before the whole value was sent")
	if !errors.As(err, new(*OutcomeUnknownError)) {
		t.Errorf("got %v, want an unknown outcome", err)
	}
}

func TestValueWithFalseDigestIsRejected(t *testing.T) {
	f, c := relayedClient(t, func(f *fake, w http.ResponseWriter, r *http.Request) {
		f.ServeHTTP(w, r)
		if strings.HasPrefix(r.URL.Path, "/v1/kv/") {
			io.WriteString(w, "0")
		}
	})
	e := f.add(OpPut, "k", "1", "text/plain")
	_, err := c.Get(t.Context(), "k", GetOptions{Version: AtSeq(e.Seq)})
	wantRefused(t, err, "does not match its digest")
}

func TestTransactionRejectsOlderSnapshot(t *testing.T) {
	f, c, _ := signedFake(t, Options{})
	f.tamper = func(path string, doc map[string]any) {
		if path == getPath {
			doc["as_of_seq"], doc["position"] = 0, f.all[0].Position()
		}
	}
	err := c.Transact(t.Context(), func(tx *Tx) error {
		_, err := tx.Get("k1")
		return err
	})
	wantRefused(t, err, "is as of 1 entries")
}

func TestOversizedErasureReceiptIsRejected(t *testing.T) {
	_, err := CheckErasureReceipt(make([]byte, maxProofBytes+1))
	wantRefused(t, err, "a receipt has at most")
}

func TestErasureNeedsReceiptOfDestruction(t *testing.T) {
	receipt := pendingErasureReceipt(t)
	for _, destroyed := range []uint32{receipt.ErasedThrough - 1, receipt.ErasedThrough} {
		c := clientFor(t, func(w http.ResponseWriter, _ *http.Request) {
			json.NewEncoder(w).Encode(map[string]any{"subject_id": receipt.SubjectID, "erased_through": receipt.ErasedThrough,
				"destroyed_through": destroyed, "receipt": json.RawMessage(receipt.JSON()), "plaintext": Plaintext{}})
		})
		got, err := c.Erase(t.Context(), Subject{ID: receipt.SubjectID})
		if destroyed == receipt.ErasedThrough {
			wantRefused(t, err, "does not state that the keys were destroyed")
		} else if err != nil || got.Complete {
			t.Errorf("got %+v and %v, want a pending erasure", got, err)
		}
	}
}

// pendingErasureReceipt returns a receipt from the shared vectors whose keys are not destroyed yet.
func pendingErasureReceipt(t *testing.T) *ErasureReceipt {
	data, err := os.ReadFile("../sdk/testdata/erasure.json")
	testkit.NoError(t, err)
	var vectors []struct {
		Keys  []string
		Proof string
	}
	testkit.NoError(t, json.Unmarshal(data, &vectors))
	for _, v := range vectors {
		_, err := CheckErasureReceipt([]byte(v.Proof), v.Keys...)
		if other, ok := errors.AsType[*NotErasedError](err); ok && !other.Receipt.Expired {
			return other.Receipt
		}
	}
	t.Fatal("no vector has a pending erasure")
	return nil
}
