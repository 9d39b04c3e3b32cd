package readonly_test

import (
	"errors"
	"math/rand/v2"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/storage/readonly"
	"github.com/scribe-ledger/scribe/internal/storage/readonly/buckettest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// A reader enforces the published access keys and never reverts to older ones.
func TestArchiveAccessKeys(t *testing.T) {
	store := objstore.NewMem(objstore.MemOptions{})
	w := buckettest.New(t, store, buckettest.Options{})
	w.Put("own/a", []byte("mine"))
	w.Put("b", []byte("not mine"))
	w.Publish()
	a := open(t, store)

	var keys *access.Table
	secrets := map[string]string{}
	add := func(k access.Key) {
		secret, err := access.NewSecret(rand.NewChaCha8([32]byte{byte(len(secrets))}))
		testkit.NoError(t, err)
		hash, err := access.HashSecret(secret)
		testkit.NoError(t, err)
		secrets[k.Name], k.Secrets = "Bearer "+secret, []access.Secret{{SHA256: hash}}
		c, err := keys.Add(k, "", time.Now())
		testkit.NoError(t, err)
		keys = keys.With(c.Prefix, uint64(2+len(secrets)), c.Key, c.Value)
	}
	publish := func(encoded []byte) {
		w.Put("b", nil)
		state := w.Seal()
		state.Access = encoded
		w.PublishState(state)
	}
	ask := func(a *readonly.Archive, name, target string, want int) {
		t.Helper()
		r := httptest.NewRequest("GET", target, nil)
		if name != "" {
			r.Header.Set("Authorization", secrets[name])
		}
		response := httptest.NewRecorder()
		httpapi.New(httpapi.Options{Backend: httpapi.Always(httpapi.ArchiveBackend(a))}).ServeHTTP(response, r)
		if response.Code != want {
			t.Errorf("%s with %q: %d %s", target, name, response.Code, response.Body)
		}
	}
	ask(a, "", "/v1/kv/b", 200)

	add(access.Key{Name: "root", Role: access.Admin})
	first := keys.Encode()
	add(access.Key{Name: "own", Role: access.Reader, Prefixes: []string{"own/"}})
	publish(keys.Encode())
	_, err := a.Refresh(t.Context())
	testkit.NoError(t, err)
	ask(a, "", "/v1/kv/b", 401)
	ask(a, "root", "/v1/kv/b", 200)
	ask(a, "own", "/v1/kv/b", 403)
	ask(a, "own", "/v1/kv/own/a", 200)
	ask(a, "own", "/v1/range", 200)

	for name, older := range map[string][]byte{"fewer keys": first, "none": nil} {
		publish(older)
		if _, err := a.Refresh(t.Context()); !errors.Is(err, readonly.ErrContradiction) {
			t.Errorf("%s: %v", name, err)
		}
		ask(a, "", "/v1/kv/b", 401)
	}

	publish(keys.Encode())
	now := time.Now()
	stale, err := readonly.Open(t.Context(), store, readonly.Options{Interval: time.Hour, OfflineGrace: time.Minute,
		Now: func() time.Time { return now }})
	testkit.NoError(t, err)
	defer func() { testkit.NoError(t, stale.Close()) }()
	now = now.Add(time.Hour + time.Minute)
	ask(stale, "root", "/v1/kv/b", 200)
	now = now.Add(time.Second)
	ask(stale, "root", "/v1/kv/b", 503)
	ask(stale, "root", "/readyz", 503)
	ask(stale, "root", "/metrics", 200)
	_, err = stale.Refresh(t.Context())
	testkit.NoError(t, err)
	ask(stale, "root", "/v1/kv/b", 200)

	bucket, err := readonly.Open(t.Context(), store, readonly.Options{Interval: -1, Open: true})
	testkit.NoError(t, err)
	defer func() { testkit.NoError(t, bucket.Close()) }()
	ask(bucket, "", "/v1/kv/own/a", 200)
}
