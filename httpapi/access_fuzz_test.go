package httpapi

import (
	"bytes"
	"encoding/json"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
)

func FuzzKeyRequest(f *testing.F) {
	f.Add([]byte(`{"name":"orders","role":"writer","prefixes":["orders/","\u00e9"],"expires":"2099-01-31T10:00:00Z","certificate":true}`), true)
	f.Add([]byte(`{"name":"a","role":"admin","reserved_prefix":"x/","prefixes":null,"expires":null,"secret_sha256":null}`), true)
	f.Add([]byte(`{"overlap":"1h30m","secret_sha256":"`+string(bytes.Repeat([]byte("0f"), 32))+`"}`), false)
	f.Add([]byte(`{"overlap":"-1ns"}`), false)
	f.Fuzz(func(t *testing.T, body []byte, made bool) {
		var r keyRequest
		var err error
		checkAllocated(t, body, func(b []byte) {
			r = keyRequest{}
			err = r.decode(bytes.Clone(b), made)
		})
		if err != nil {
			return
		}
		// encoding/json is more permissive, but must agree on input that both accept.
		var want struct {
			Name        string
			Role        string
			Prefixes    []string
			Expires     string
			Certificate bool
			Reserved    string       `json:"reserved_prefix"`
			Hash        *access.Hash `json:"secret_sha256"`
			Overlap     string
		}
		if err := json.Unmarshal(body, &want); err != nil {
			t.Fatalf("%q was accepted: %v", body, err)
		}
		role, _ := access.ParseRole(want.Role)
		overlap, _ := time.ParseDuration(want.Overlap)
		if r.key.Name != want.Name || r.key.Role != role || !slices.Equal(r.key.Prefixes, want.Prefixes) || r.reserved != want.Reserved ||
			r.key.Certificate != want.Certificate || r.overlap != overlap || r.key.Expires.IsZero() && len(want.Expires) > 0 && want.Expires[:4] > "0001" ||
			(r.hash == nil) != (want.Hash == nil) || r.hash != nil && *r.hash != *want.Hash {
			t.Fatalf("%q reads as %+v, want %+v", body, r, want)
		}
	})
}

// FuzzCredentials checks that Basic credentials that net/http accepts are parsed the same way.
func FuzzCredentials(f *testing.F) {
	for _, header := range []string{"Basic cmVhZGVyOmtleQ==", "bearer x", "Basic", "scribe_x", " \t ", "Basic  cmVhZGVyOmtleQ", "Basic: Og=="} {
		f.Add(header)
	}
	f.Fuzz(func(t *testing.T, header string) {
		name, secret, err := parseAuthorization(header)
		r := http.Request{Header: http.Header{"Authorization": {header}}}
		if user, password, ok := r.BasicAuth(); ok && (err != nil || name != user || secret != password) {
			t.Fatalf("%q reads as %q and %q, %v; want %q and %q", header, name, secret, err, user, password)
		}
	})
}
