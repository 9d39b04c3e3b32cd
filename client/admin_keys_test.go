package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
)

// A keyServer stores access keys like a ledger, and closes the connection instead of sending its
// first few responses.
type keyServer struct {
	mu   sync.Mutex // A closed connection does not synchronize the handlers.
	keys map[string]map[string]any
	seen string // everything that was sent
	cuts int
}

func (s *keyServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var body map[string]any
	_ = json.NewDecoder(r.Body).Decode(&body)
	s.seen += fmt.Sprint(r.Method, " ", r.URL.Path, " ", body, "\n")
	name, rotate := strings.CutSuffix(strings.TrimPrefix(r.URL.Path, "/v1/admin/keys/"), "/rotate")
	response := any(struct{}{})
	switch {
	case rotate:
		response = map[string]any{"name": name, "role": "writer", "previous_expires": "2026-12-24T00:00:00Z"}
	case r.Method == http.MethodPost:
		was := s.keys[body["name"].(string)]
		if was != nil && fmt.Sprint(was) != fmt.Sprint(body) {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusConflict)
			fmt.Fprint(w, `{"code":"access_key_conflict"}`)
			return
		}
		s.keys[body["name"].(string)] = body
		response = body
	case r.Method == http.MethodGet:
		response = map[string]any{"keys": []any{map[string]any{"name": "a", "role": "admin"}}}
	case s.keys[name] == nil:
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusNotFound)
		fmt.Fprint(w, `{"code":"access_key_not_found"}`)
		return
	default:
		delete(s.keys, name)
	}
	if s.cuts--; s.cuts >= 0 {
		panic(http.ErrAbortHandler)
	}
	_ = json.NewEncoder(w).Encode(response)
}

// A change whose response is lost is applied once. The caller has the secret, and the server never
// sees it.
func TestKeyChangesSurviveLostResponses(t *testing.T) {
	s := &keyServer{keys: map[string]map[string]any{}}
	server := httptest.NewServer(s)
	defer server.Close()
	c, err := New([]string{server.URL}, Options{MinBackoff: time.Millisecond, MaxBackoff: time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	defer c.CloseIdleConnections()
	ctx, secret := context.Background(), DrawSecret()
	k := NewAccessKey{AccessKey: AccessKey{Name: "orders", Role: "writer", Prefixes: []string{"orders/"}}, Secret: secret}
	s.cuts = 2
	made, err := c.AddKey(ctx, k)
	if err != nil || made.Name != "orders" || made.Prefixes[0] != "orders/" || !made.Expires.IsZero() {
		t.Fatalf("%+v, %v", made, err)
	}
	k.Secret = DrawSecret()
	if _, err := c.AddKey(ctx, k); !IsCode(err, CodeAccessKeyConflict) {
		t.Errorf("a second key of one name: %v", err)
	}
	s.cuts = 1
	if r, err := c.RotateKey(ctx, "orders", secret, time.Hour); err != nil || r.PreviousExpires.IsZero() {
		t.Errorf("%+v, %v", r, err)
	}
	s.cuts = 1
	if err := c.RevokeKey(ctx, "orders"); err != nil {
		t.Errorf("revoke with the first response lost: %v", err)
	}
	if err := c.RevokeKey(ctx, "orders"); !IsCode(err, CodeAccessKeyNotFound) {
		t.Errorf("revoked again: %v", err)
	}
	if keys, err := c.Keys(ctx); err != nil || len(keys) != 1 || keys[0].Role != "admin" {
		t.Errorf("%+v, %v", keys, err)
	}
	s.cuts = 99
	k.Name = "other"
	var unknown *OutcomeUnknownError
	if _, err := c.AddKey(ctx, k); !errors.As(err, &unknown) || unknown.IdempotencyKey != "" || strings.Contains(err.Error(), "Idempotency") {
		t.Errorf("all responses lost: err = %v", err)
	}
	server.Close() // also waits for the handlers
	hash, err := access.HashSecret(secret)
	if err != nil {
		t.Fatal(err)
	}
	text, _ := hash.MarshalText()
	if strings.Contains(s.seen, secret[8:]) || !strings.Contains(s.seen, string(text)) {
		t.Errorf("the server saw\n%s", s.seen)
	}
	if _, err := c.AddKey(ctx, NewAccessKey{Secret: "scribe_secret"}); err == nil || strings.Contains(err.Error(), "scribe_secret") {
		t.Error(err)
	}
}
