package security

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/sign"
)

// TestVerifyNewest checks that the CLI proves newest versions, absence and ranges in memory, in
// evicted segments and in a bucket.
func TestVerifyNewest(t *testing.T) {
	t.Parallel()
	bucket, state := filepath.Join(t.TempDir(), "bucket"), filepath.Join(t.TempDir(), "state")
	n := e2e.Start(t, e2e.Options{Env: []string{"SCRIBE_TIER_DIR=" + bucket}})
	e2e.Eventually(t, func() string {
		if n.Get("/checkpoint").Status != 200 {
			return "a signed checkpoint"
		}
		return ""
	})
	key := strings.TrimSpace(string(n.Get("/checkpoint/key").WantStatus(200).Body))
	against := []string{"verify", "--endpoint", n.URL(""), "--verifier-key", key, "--state", state}
	verify := func(wantCode int, want string, args ...string) {
		t.Helper()
		if code, out, stderr := e2e.Run(t, nil, "scribe", append(against, args...)...); code != wantCode || !strings.Contains(out+stderr, want) {
			t.Errorf("%q: exit %d, %.500s%s; want %d, %q", args, code, out, stderr, wantCode, want)
		}
	}
	verify(0, "verified: a has no version in the ledger of 0 entries", "a", "--latest")
	verify(0, "has 0 live and 0 deleted keys", "--prefix", "")

	for _, k := range []string{"a", "a", "gone", "%ff%fe"} {
		n.Do("PUT", "/v1/kv/"+k, []byte("v")).WantStatus(201)
	}
	n.Do("DELETE", "/v1/kv/gone", nil).WantStatus(200)
	all := func() {
		t.Helper()
		verify(0, "verified: entry 1, a put, is the newest version of a in the ledger of", "a", "--latest", "--value", "v")
		verify(0, "entry 4, a delete, is the newest version of gone", "gone", "--latest")
		verify(0, `{"key_b64":"//4=","seq":3,`, "\xff\xfe", "--latest", "--json")
		verify(0, `{"key":"b","found":false,`, "b", "--latest", "--json")
		verify(0, "  a\nverified: the range has 1 live and 1 deleted keys", "--end", "h")
		verify(0, `{"live":1,"deleted":0,"verified":true`, "--prefix", "\xff", "--json")
	}
	all() // nothing is sealed yet
	for i := range 5 {
		var ops []string
		for j := range 300 {
			ops = append(ops, fmt.Sprintf(`{"op":"put","key":"many/%d-%d","value":"v"}`, j, i))
		}
		n.Do("POST", "/v1/batch", []byte(`{"ops":[`+strings.Join(ops, ",")+`]}`), "Content-Type", "application/json").WantStatus(201)
		n.Do("POST", "/v1/admin/seal", nil).WantStatus(200)
	}
	n.Do("POST", "/v1/admin/compact?full=1", nil).WantStatus(200)
	n.Do("POST", "/v1/admin/seal", nil).WantStatus(200)
	n.Do("POST", "/v1/admin/tier?evict=1", nil).WantStatus(200)
	all()
	verify(0, "has 1500 live and 0 deleted keys", "--prefix", "many/") // two pages

	verify(5, "got SHA-256", "a", "--latest", "--value", "w")
	verify(5, "the key has no version", "b", "--latest", "--value", "v")
	verify(2, "the range is empty", "--start", "b", "--end", "a")
	verify(2, "accepts 0 arg", "a", "--prefix", "a")
	verify(2, "latest", "a", "--latest", "--seq", "0")
	origin, _, _ := strings.Cut(key, "+")
	other, err := sign.NewKey(origin, rand.NewChaCha8([32]byte{1}))
	if err != nil {
		t.Fatal(err)
	}
	against = []string{"verify", "--endpoint", n.URL(""), "--verifier-key", other.Verifier()}
	verify(5, "not by a trusted key", "b", "--latest")
	verify(5, "not by a trusted key", "--prefix", "a")

	against = []string{"verify", "--bucket", bucket}
	verify(0, "is the newest version of a among the first ", "a", "--latest")
}
