package main

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"github.com/scribe-ledger/scribe/bench/internal/measure"
	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/dataset"
)

const (
	shopPrefix = "shop/"
	shopIndex  = "by-customer"
	largeKeys  = 16
)

func documentKey(i int) string { return fmt.Sprintf("%sorders/%09d", shopPrefix, i) }
func largeKey(i int) string    { return fmt.Sprintf("%slarge/%d", shopPrefix, i) }

// A shop is a protected ledger of indexed documents, 100 for each customer, and one book.
type shop struct {
	*indexedLedger
	keys     int
	adminKey string
	accounts []shopAccount
}

// A shopAccount is an access key that can read and write the shop's keys.
type shopAccount struct{ name, secret, file string }

// A session is what a caller needs to connect.
type session struct {
	url, verifier string
	account       shopAccount
	stateFile     string // empty for none
	isStart       bool
	dir           string // for the caller's own files; need not exist
}

func openShop(ctx context.Context, l *lab, keys int) (*shop, error) {
	byOrderCustomer := client.IndexDefinition{Name: shopIndex, Prefix: shopPrefix + "orders/", Fields: []client.IndexField{{Path: "customer"}}}
	g, err := startIndexed(ctx, l, ledgerOptions{}, keys/pageKeys, byOrderCustomer)
	if err != nil {
		return nil, err
	}

	s := &shop{indexedLedger: g, keys: keys}
	if err := s.fill(); err != nil {
		return nil, err
	}
	if err := s.fillBook(ctx); err != nil {
		return nil, err
	}
	if err := s.Settle(); err != nil {
		return nil, err
	}
	return s, s.protect(ctx, l)
}

func (s *shop) fill() error {
	for first := 0; first < s.keys; first += fillBatch {
		err := s.PutBatch(first, min(first+fillBatch, s.keys), func(i int) (key, value []byte) {
			return []byte(documentKey(i)), fmt.Appendf(nil, `{"customer":"%d","note":"%0*x"}`, i%s.customers, valueBytes-30, dataset.Mix(uint64(i)))
		})
		if err != nil {
			return err
		}
	}

	return s.PutBatch(0, largeKeys, func(i int) (key, value []byte) { return []byte(largeKey(i)), newText(largeValueBytes) })
}

func newText(size int) []byte { return []byte(strings.Repeat("v", size)) }

func (s *shop) protect(ctx context.Context, l *lab) (err error) {
	if s.adminKey, err = s.addKey(ctx, client.AccessKey{Name: "admin", Role: "admin"}); err != nil {
		return err
	}
	s.useKey(s.adminKey)

	for _, key := range []client.AccessKey{{Name: "tenant", Tenant: "shop", Prefixes: []string{shopPrefix}}, {Name: "unlimited", Role: "writer"}} {
		a := shopAccount{name: key.Name, file: filepath.Join(l.dir, key.Name+".key")}
		if a.secret, err = s.addKey(ctx, key); err != nil {
			return err
		}
		if err := os.WriteFile(a.file, []byte(a.secret), 0o600); err != nil {
			return err
		}
		s.accounts = append(s.accounts, a)
	}
	return nil
}

func (s *shop) newSession(l *lab, a shopAccount, w workload) session {
	n := session{url: s.URL(), verifier: s.verifiers[0], account: a, isStart: w.isStart,
		dir: filepath.Join(l.dir, fmt.Sprint("caller-", rand.Uint64()))}
	if w.hasState {
		n.stateFile = n.dir + ".trust"
	}
	return n
}

// countRequests returns the number of requests that the node has served, other than those for metrics.
func (s *shop) countRequests(ctx context.Context) (total float64, _ error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, s.URL()+"/metrics/prometheus", nil)
	if err != nil {
		return 0, err
	}
	request.Header.Set("Authorization", "Bearer "+s.adminKey)
	text, err := fetch(request)

	for series, count := range measure.ParseFields(string(text)) {
		if strings.HasPrefix(series, "scribe_http_requests_total{") && !strings.Contains(series, `route="metrics"`) {
			total += count
		}
	}
	return total, err
}

// fetch returns the body of a response with the status 200.
func fetch(request *http.Request) ([]byte, error) {
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()

	body, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s: %s", request.URL, response.Status, body)
	}
	return body, err
}
