package api

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

func TestPutResponse(t *testing.T) {
	s := e2e.Start(t, e2e.Options{})
	a := s.Do("PUT", "/v1/kv/dir/key", []byte("value"), "Content-Type", "text/plain; charset=utf-8").WantStatus(201)
	a.WantHeader("Etag", `"0"`).WantHeader("X-Scribe-Seq", "0").WantHeader("Location", "/v1/kv/dir/key?seq=0")
	a.WantHeader("Content-Type", "application/json")
	var r e2e.Receipt
	a.Decode(&r)
	at := e2e.ParseMicros(t, r.Time)
	if r.Seq != 0 || r.Key != "dir/key" || r.Size != 5 || time.Since(time.UnixMicro(at)).Abs() > time.Minute {
		t.Fatalf("receipt %+v", r)
	}
	leaf := e2e.LeafHash(e2e.Record(1, 0, at, "dir/key", "text/plain; charset=utf-8", "", []byte("value")))
	if e2e.Unhex(t, r.LeafHash) != leaf {
		t.Fatalf("leaf hash %s, want %x", r.LeafHash, leaf)
	}

	for _, method := range []string{"GET", "HEAD"} {
		g := s.Do(method, "/v1/kv/dir/key", nil).WantStatus(200)
		sum := sha256.Sum256([]byte("value"))
		g.WantHeader("Content-Type", "text/plain; charset=utf-8").WantHeader("Etag", `"0"`).WantHeader("X-Scribe-Seq", "0")
		g.WantHeader("X-Scribe-Time", r.Time).WantHeader("Content-Length", "5")
		g.WantHeader("Last-Modified", time.UnixMicro(at).UTC().Format(http.TimeFormat))
		g.WantHeader("Repr-Digest", "sha-256=:"+base64.StdEncoding.EncodeToString(sum[:])+":")
		if method == "GET" {
			g.WantBody("value")
		} else {
			g.WantBody("")
		}
	}
	// Chunked, empty, and without a type.
	sendRaw(s, "PUT /v1/kv/chunked HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nTransfer-Encoding: chunked\r\n\r\n"+
		"3\r\nabc\r\n2\r\nde\r\n0\r\n\r\n").WantStatus(201)
	s.Get("/v1/kv/chunked").WantStatus(200).WantBody("abcde").WantHeader("Content-Type", "application/octet-stream")
	if r := s.Put("empty", ""); r.Size != 0 || r.Seq != 2 {
		t.Fatalf("receipt of an empty value: %+v", r)
	}
	s.Get("/v1/kv/empty").WantStatus(200).WantBody("").WantHeader("Content-Length", "0").WantHeader("Etag", `"2"`)
	// A content type of 255 bytes is stored, and a longer one is rejected.
	longest := "text/" + strings.Repeat("x", 250)
	s.Put("typed", "v", "Content-Type", longest)
	s.Get("/typed").WantStatus(200).WantHeader("Content-Type", longest)
	s.Do("PUT", "/typed", nil, "Content-Type", longest+"x").WantProblem(400, "bad_request")
	s.Do("PUT", "/root", []byte("short form")).WantStatus(201).WantHeader("Location", "/v1/kv/root?seq=4")
	s.Get("/v1/kv/root").WantStatus(200).WantBody("short form")
	s.Do("DELETE", "/root", nil).WantStatus(200)
	s.Replay()
}

func TestDelete(t *testing.T) {
	s := e2e.Start(t, e2e.Options{})
	s.Do("DELETE", "/v1/kv/k", nil).WantProblem(404, "key_not_found")
	s.Put("k", "one")
	a := s.Do("DELETE", "/v1/kv/k", nil).WantStatus(200).WantHeader("Etag", `"1"`).WantHeader("X-Scribe-Seq", "1")
	var r e2e.Receipt
	a.Decode(&r)
	if leaf := e2e.LeafHash(e2e.Record(2, 1, e2e.ParseMicros(t, r.Time), "k", "", "", nil)); r.Seq != 1 || r.Size != 0 || e2e.Unhex(t, r.LeafHash) != leaf {
		t.Fatalf("receipt %+v", r)
	}
	gone := s.Get("/v1/kv/k")
	gone.WantHeader("X-Scribe-Seq", "1").WantProblem(404, "key_not_found")
	s.Do("HEAD", "/v1/kv/k", nil).WantStatus(404).WantBody("")
	d := s.Do("DELETE", "/v1/kv/k", nil)
	d.WantHeader("X-Scribe-Seq", "1").WantProblem(404, "key_not_found")
	s.Get("/v1/kv/k?seq=0").WantStatus(200).WantBody("one")
	s.Get("/v1/kv/k?seq=1").WantProblem(404, "version_not_found")
	s.Get("/v1/kv/k?as_of_seq=0").WantStatus(200).WantBody("one")
	s.Get("/v1/kv/k?as_of_seq=1").WantProblem(404, "key_not_found")
	s.Put("k", "two")
	s.Get("/v1/kv/k").WantStatus(200).WantBody("two")
	if st := s.Status(); st.TreeSize != 3 {
		t.Fatalf("%d entries; a failing delete appends nothing", st.TreeSize)
	}
	// Repeat the reads from a segment.
	s.Seal()
	s.Get("/v1/kv/k?seq=1").WantProblem(404, "version_not_found")
	s.Get("/v1/kv/k?as_of_seq=1").WantHeader("X-Scribe-Seq", "1").WantProblem(404, "key_not_found")
	s.Get("/v1/kv/k?seq=0").WantStatus(200).WantBody("one")
	s.Get("/v1/kv/k").WantStatus(200).WantBody("two")
}

// TestSelectors selects versions by seq and by time, in memory and in segments.
func TestSelectors(t *testing.T) {
	s := e2e.Start(t, e2e.Options{})
	var receipts []e2e.Receipt
	for i := range 6 {
		receipts = append(receipts, s.Put("k", fmt.Sprint(i)))
		s.Put("other", fmt.Sprint(i))
	}
	check := func() {
		for i, r := range receipts {
			want := fmt.Sprint(i)
			s.Get(fmt.Sprintf("/v1/kv/k?seq=%d", r.Seq)).WantStatus(200).WantBody(want)
			s.Get(fmt.Sprintf("/v1/kv/k?as_of_seq=%d", r.Seq)).WantStatus(200).WantBody(want)
			s.Get(fmt.Sprintf("/v1/kv/k?as_of_seq=%d", r.Seq+1)).WantStatus(200).WantBody(want)
			s.Get(fmt.Sprintf("/v1/kv/k?seq=%d", r.Seq+1)).WantProblem(404, "version_not_found")
			at := time.UnixMicro(e2e.ParseMicros(t, r.Time))
			// Several versions can share a microsecond; the newest one wins.
			newest := i
			for newest+1 < len(receipts) && receipts[newest+1].Time == r.Time {
				newest++
			}
			for _, text := range []string{r.Time, at.In(time.FixedZone("", 5*3600+1800)).Format(time.RFC3339Nano),
				at.Add(999 * time.Nanosecond).UTC().Format("2006-01-02T15:04:05.000000000Z")} {
				s.Get("/v1/kv/k?as_of_time=" + strings.ReplaceAll(text, ":", "%3A")).WantStatus(200).WantBody(fmt.Sprint(newest))
			}
		}
		s.Get("/v1/kv/k?as_of_time=2000-01-01T00:00:00Z").WantProblem(404, "key_not_found")
		s.Get("/v1/kv/k?as_of_time=2999-01-01T00:00:00.5-07:00").WantStatus(200).WantBody("5")
		s.Get("/v1/kv/k?as_of_seq=18446744073709551615").WantStatus(200).WantBody("5")
		s.Get("/v1/kv/k?seq=999").WantProblem(404, "version_not_found")
		s.Get("/v1/kv/absent?seq=0").WantProblem(404, "version_not_found")
		s.Get("/v1/kv/absent?as_of_seq=3").WantProblem(404, "key_not_found")
	}
	check()
	s.Seal()
	check()
	// the segment entry (op 3)
	s.Get(fmt.Sprintf("/v1/kv/k?seq=%d", s.Status().TreeSize-1)).WantProblem(404, "version_not_found")
	for _, query := range []string{"seq=0&as_of_seq=0", "seq=0&as_of_time=2026-01-01T00:00:00Z", "seq=", "seq=x", "seq=-1",
		"seq=1&seq=1", "as_of_time=2026-01-01", "as_of_time=2026-01-01T00:00:00", "as_of_time=2026-13-01T00:00:00Z",
		"as_of_time=2026-01-01T00:00:00.1234567890Z", "as_of_time=1700000000", "seq=%zz", "consistency=no"} {
		s.Get("/v1/kv/k?"+query).WantProblem(400, "bad_request")
	}
	s.Get("/v1/kv/k?as_of_time=2999-01-01T00:00:00+01:00").WantStatus(200) // a plus is not a space
	a := s.Get("/v1/kv/k?consistency=stale").WantStatus(200)
	a.WantHeader("X-Scribe-Applied", strconv.FormatUint(s.Status().TreeSize-1, 10))
	s.Get("/v1/kv/k?consistency=stale&max_staleness=5s").WantStatus(200)
	s.Get("/v1/kv/k?consistency=linearizable").WantStatus(200)
}

// TestPreconditions checks RFC 9110 §13 on writes and reads.
func TestPreconditions(t *testing.T) {
	s := e2e.Start(t, e2e.Options{})
	s.Do("PUT", "/v1/kv/k", nil, "If-Match", `"0"`).WantProblem(412, "precondition_failed")
	s.Do("PUT", "/v1/kv/k", nil, "If-Match", "*").WantProblem(412, "precondition_failed")
	s.Do("PUT", "/v1/kv/k", []byte("0"), "If-None-Match", "*").WantStatus(201)
	rejected := s.Do("PUT", "/v1/kv/k", []byte("x"), "If-None-Match", "*")
	rejected.WantHeader("Etag", `"0"`).WantProblem(412, "precondition_failed")
	s.Do("PUT", "/v1/kv/k", []byte("1"), "If-Match", `"0"`).WantStatus(201)
	stale := s.Do("PUT", "/v1/kv/k", []byte("x"), "If-Match", `"0"`)
	stale.WantHeader("Etag", `"1"`).WantProblem(412, "precondition_failed")
	s.Do("PUT", "/v1/kv/k", []byte("x"), "If-Match", `W/"1"`).WantProblem(412, "precondition_failed")
	s.Do("PUT", "/v1/kv/k", []byte("2"), "If-Match", `"7", "1"`).WantStatus(201)
	s.Do("PUT", "/v1/kv/k", []byte("3"), "If-Match", "*").WantStatus(201)
	s.Do("PUT", "/v1/kv/k", []byte("x"), "If-None-Match", `"3"`).WantProblem(412, "precondition_failed")
	s.Do("PUT", "/v1/kv/k", []byte("4"), "If-None-Match", `"2"`).WantStatus(201)
	s.Do("DELETE", "/v1/kv/k", nil, "If-Match", `"3"`).WantProblem(412, "precondition_failed")
	s.Do("DELETE", "/v1/kv/k", nil, "If-Match", `"4"`).WantStatus(200)
	// A tombstone is not a live version.
	dead := s.Do("PUT", "/v1/kv/k", nil, "If-Match", `"5"`)
	dead.WantHeader("Etag", `"5"`).WantProblem(412, "precondition_failed")
	s.Do("PUT", "/v1/kv/k", nil, "If-Match", "*").WantProblem(412, "precondition_failed")
	s.Do("PUT", "/v1/kv/k", []byte("6"), "If-None-Match", "*").WantStatus(201)
	for _, field := range []string{"6", `"6`, "", "latest", `"6" "7"`, `"6",x`} {
		s.Do("PUT", "/v1/kv/k", nil, "If-Match", field).WantProblem(400, "bad_request")
	}

	for _, method := range []string{"GET", "HEAD"} {
		for _, field := range []string{`"6"`, `W/"6"`, "*", `"1", "6"`} {
			a := s.Do(method, "/v1/kv/k", nil, "If-None-Match", field).WantStatus(304).WantBody("").WantHeader("Etag", `"6"`)
			a.WantHeader("X-Scribe-Seq", "6")
		}
		s.Do(method, "/v1/kv/k", nil, "If-None-Match", `"5"`).WantStatus(200)
		s.Do(method, "/v1/kv/k", nil, "If-Match", `"6"`).WantStatus(200)
		s.Do(method, "/v1/kv/k", nil, "If-Match", `"5"`).WantStatus(412)
	}
	modified := s.Get("/v1/kv/k").Header.Get("Last-Modified")
	s.Get("/v1/kv/k", "If-Modified-Since", modified).WantStatus(304)
	s.Get("/v1/kv/k?seq=6", "If-None-Match", `"6"`).WantStatus(304)
	s.Get("/v1/kv/absent", "If-None-Match", "*").WantProblem(404, "key_not_found")
	if st := s.Status(); st.TreeSize != 7 {
		t.Fatalf("%d entries, want 7", st.TreeSize)
	}
}

func TestByteRanges(t *testing.T) {
	s := e2e.Start(t, e2e.Options{})
	value := strings.Repeat("0123456789", 100)
	s.Put("k", value)
	s.Put("empty", "")
	check := func() {
		for field, want := range map[string][2]int{
			"bytes=0-9": {0, 10}, "bytes=990-": {990, 1000}, "bytes=-10": {990, 1000}, "bytes=5-5": {5, 6},
			"bytes=0-99999": {0, 1000}, "bytes=-99999": {0, 1000}, "Bytes=1-2": {1, 3},
		} {
			a := s.Get("/v1/kv/k", "Range", field).WantStatus(206).WantBody(value[want[0]:want[1]])
			a.WantHeader("Content-Range", fmt.Sprintf("bytes %d-%d/1000", want[0], want[1]-1)).WantHeader("Etag", `"0"`)
			a.WantHeader("Content-Length", strconv.Itoa(want[1]-want[0]))
		}
		for _, field := range []string{"bytes=5-1", "lines=1-2", "bytes=", "bytes=a-b", "bytes"} {
			s.Get("/v1/kv/k", "Range", field).WantStatus(200).WantBody(value)
		}
		for _, field := range []string{"bytes=1000-", "bytes=5000-6000", "bytes=-0"} {
			s.Get("/v1/kv/k", "Range", field).WantStatus(416).WantHeader("Content-Range", "bytes */1000")
		}
		s.Do("HEAD", "/v1/kv/k", nil, "Range", "bytes=0-9").WantStatus(200).WantHeader("Content-Length", "1000")
		s.Get("/v1/kv/k", "Range", "bytes=0-9", "If-Range", `"0"`).WantStatus(206)
		s.Get("/v1/kv/k", "Range", "bytes=0-9", "If-Range", `"1"`).WantStatus(200).WantBody(value)
		s.Get("/v1/kv/k", "Range", "bytes=0-9", "If-None-Match", `"0"`).WantStatus(304)
		s.Get("/v1/kv/empty", "Range", "bytes=0-").WantStatus(200)
	}
	check()
	s.Seal()
	check()
}

// TestIdempotency checks that a retry gets the original response and appends nothing, even after a
// restart.
func TestIdempotency(t *testing.T) {
	o := e2e.Options{Dir: t.TempDir()}
	s := e2e.Start(t, o)
	s.Put("k", "0")
	retry := func(method, path, body string, headers ...string) *e2e.Response {
		return s.Do(method, path, []byte(body), append(headers, "Idempotency-Key", "put")...)
	}
	first := retry("PUT", "/v1/kv/k", "1", "If-Match", `"0"`).WantStatus(201)
	same := func(again *e2e.Response) {
		t.Helper()
		again.WantStatus(201).WantBody(string(first.Body))
		for _, name := range []string{"Etag", "X-Scribe-Seq", "Location", "Content-Type"} {
			again.WantHeader(name, first.Header.Get(name))
		}
	}
	// The retry succeeds although its condition no longer holds.
	same(retry("PUT", "/v1/kv/k", "1", "If-Match", `"0"`))
	mismatches := func() {
		t.Helper()
		retry("PUT", "/v1/kv/k", "2", "If-Match", `"0"`).WantProblem(422, "idempotency_mismatch")
		retry("PUT", "/v1/kv/other", "1", "If-Match", `"0"`).WantProblem(422, "idempotency_mismatch")
		retry("PUT", "/v1/kv/k", "1", "If-Match", `"1"`).WantProblem(422, "idempotency_mismatch")
		retry("PUT", "/v1/kv/k", "1").WantProblem(422, "idempotency_mismatch")
		retry("PUT", "/v1/kv/k", "1", "If-Match", `"0"`, "Content-Type", "text/plain").WantProblem(422, "idempotency_mismatch")
		retry("DELETE", "/v1/kv/k", "").WantProblem(422, "idempotency_mismatch")
	}
	mismatches()
	// A failure is not remembered.
	key := []string{"Idempotency-Key", "later"}
	s.Do("DELETE", "/v1/kv/none", nil, key...).WantProblem(404, "key_not_found")
	s.Put("none", "x")
	gone := s.Do("DELETE", "/v1/kv/none", nil, key...).WantStatus(200)
	s.Do("DELETE", "/v1/kv/none", nil, key...).WantStatus(200).WantBody(string(gone.Body))
	batch := []byte(`{"ops":[{"op":"put","key":"a","value":"b"},{"op":"put","key":"a","value":"c"}]}`)
	typed := []string{"Content-Type", "application/json", "Idempotency-Key", "batch"}
	receipt := s.Do("POST", "/v1/batch", batch, typed...).WantStatus(201)
	s.Do("POST", "/v1/batch", batch, typed...).WantStatus(201).WantBody(string(receipt.Body))
	s.Do("PUT", "/v1/kv/k", nil, "Idempotency-Key", strings.Repeat("x", 65)).WantProblem(400, "bad_request")
	s.Do("PUT", "/v1/kv/k", nil, "Idempotency-Key", "").WantProblem(400, "bad_request")
	s.Do("PUT", "/v1/kv/long", nil, "Idempotency-Key", strings.Repeat("x", 64)).WantStatus(201)
	size := s.Status().TreeSize

	s.Kill()
	s = e2e.Start(t, o)
	same(retry("PUT", "/v1/kv/k", "1", "If-Match", `"0"`))
	s.Seal() // from here on, the idempotency window is loaded from the manifest
	s.Stop()
	s = e2e.Start(t, o)
	same(retry("PUT", "/v1/kv/k", "1", "If-Match", `"0"`))
	mismatches()
	s.Do("POST", "/v1/batch", batch, typed...).WantStatus(201).WantBody(string(receipt.Body))
	if now := s.Status().TreeSize; now != size+1 { // the segment's own entry
		t.Fatalf("%d entries, %d before the retries", now, size)
	}
}
