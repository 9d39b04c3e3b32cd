package httpapi_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

func TestEveryWriteTakesASubject(t *testing.T) {
	c := startNode(t)
	c.want(201, "PUT /v1/kv/a/1 one", of("ann")).has(`"size":3`)
	c.want(201, "PUT /a%2F2 two", of("Zoë Ångström")) // not ASCII, so it leaves the fast path
	c.want(201, "PUT /v1/erasable/a/3", of("ann")).hasHeader("Location", "/v1/kv/a/3?seq="+c.wantValue("a/3", "", "ann").Get("X-Scribe-Seq"))
	c.wantList("GET /v1/range?prefix=a/", "a/1=one@ann a/2=two@Zoë Ångström a/3@ann")

	for i, route := range []string{"batch", "stream"} {
		status := []int{201, 200}[i]
		send := func(ops []string, headers ...string) {
			if route == "batch" {
				c.want(status, `POST /v1/batch {"ops":[`+strings.Join(ops, ",")+`]}`, headers...)
			} else {
				c.want(status, "POST /v1/stream "+strings.Join(ops, "\n"), append(headers, sendsLines)...).lacks(`"code`)
			}
		}
		send([]string{`{"op":"put","key":"b/1","value":"x","subject":"ann"}`, `{"op":"put","key":"b/2","value":"y","no_subject":true}`})
		c.wantList("GET /v1/range?prefix=b/&end=b/3", "b/1=x@ann b/2=y")
		send([]string{`{"op":"delete","key":"b/1"}`, `{"op":"put","key":"b/2","json":[1]}`,
			`{"op":"put","key":"b/3","value":"z","subject":"ann"}`}, of("ben"))
		c.wantList("GET /v1/range?prefix=b/", "b/2=[1]@ben b/3=z@ann")
		c.wantValue("b/2", "[1]", "ben").hasHeader("Content-Type", "application/json")

		binary := fmt.Sprintf("POST /v1/%s \x04\x02%c1\x01v\x03ann\x01\x02%[2]c2\x01w", route, route[0]-32)
		c.want(status, binary, sendsBinary)
		c.want(status, binary, sendsBinary, of("ben"))
		c.wantList(fmt.Sprintf("GET /v1/entries?prefix=%c", route[0]-32),
			fmt.Sprintf("%c1=v@ann %[1]c2=w %[1]c1=v@ann %[1]c2=w@ben", route[0]-32))
	}
}

func TestInvalidSubjectWritesNothing(t *testing.T) {
	c := startNode(t)
	longType := "Content-Type: " + strings.Repeat("t", erasure.MaxContentTypeBytes)
	for problem, request := range map[string][]string{
		"is empty":              {"PUT /v1/kv/k v", of("")},
		"more than one":         {"PUT /v1/kv/k v", of("ann"), of("ann")},
		"at most 255":           {"PUT /v1/kv/k v", of(strings.Repeat("n", 256))},
		"UTF-8":                 {"PUT /v1/kv/k v", of("Zo\xeb")},
		"requires the header":   {"PUT /v1/erasable/k v"},
		"the subject's name":    {"PUT /v1/kv/k v", "X-Scribe-Subject-Id: 00"},
		"parameter subject":     {"PUT /v1/kv/k?subject=ann v"},
		"parameter Subject":     {`POST /v1/batch?Subject=ann {"ops":[{"op":"put","key":"k","value":"v"}]}`},
		"at most 114":           {"PUT /v1/kv/k v", of("ann"), longType + "t"},
		"are reserved":          {"PUT /v1/kv/k v", "Content-Type: " + erasure.EnvelopePrefix},
		"erases nothing":        {"DELETE /v1/kv/first", of("ann")},
		"the subject is empty":  {"POST /v1/stream {}", sendsLines, of("")},
		"operation 1: the cont": {`POST /v1/batch {"ops":[{"op":"check","key":"k","if_none_match":"*"},{"op":"put","key":"k","value":"","content_type":"` + longType + `"}]}`, of("ann")},
	} {
		c.want(400, request[0], request[1:]...).has(problem)
	}
	for op, problem := range map[string]string{
		`"op":"put","key":"k","value":"v","subject":""`:                                   "is empty",
		`"op":"put","key":"k","value":"v","subject":null`:                                 "is null",
		`"op":"put","key":"k","value":"v","subject":"ann "`:                               "space",
		`"op":"put","key":"k","value":"v","subject":7`:                                    "bad_request",
		`"op":"delete","key":"first","subject":"ann"`:                                     "must not have a subject",
		`"op":"check","key":"first","if_match":0,"subject":"ann"`:                         "check",
		`"op":"put","key":"k","value":"","content_type":"` + erasure.EnvelopePrefix + `"`: "are reserved",
	} {
		c.want(400, `POST /v1/batch {"ops":[{`+op+`}]}`).has(problem)
		c.want(200, `POST /v1/stream {`+op+`}`, sendsLines).has(`"status":400`, problem)
	}
	c.wantList("GET /v1/range?", "first")
	c.want(201, "PUT /v1/kv/k v", of(strings.Repeat("n", 255)), longType)
}

func TestNodeWithoutKeyStore(t *testing.T) {
	c := startNode(t, withoutKeyStore)
	c.want(409, "PUT /v1/kv/k v", of("ann")).has("erasure_not_configured", "master_key_file")
	c.want(409, `POST /v1/batch {"ops":[{"op":"put","key":"k","value":"v"}]}`, of("ann"))
	c.want(200, `POST /v1/stream {"op":"put","key":"a","value":"1"}
		{"op":"put","key":"k","value":"v","subject":"ann"}
		{"op":"put","key":"b","value":"2"}`, sendsLines).has("erasure_not_configured")
	c.admin(409, "erase", "ann")
	c.want(200, "GET /v1/admin/subjects").has(`"subjects":[]}`)

	envelope := erasure.Envelope{Key: erasure.KeyID{Generation: 1}}
	reconcile := `POST /v1/admin/reconcile {"batch":{"ops":[{"op":"put","key":"lost","value":"ciphertext","content_type":"%s"}]}}`
	c.want(400, fmt.Sprintf(reconcile, erasure.EnvelopePrefix), "X-Scribe-Commit: 1")
	c.want(201, fmt.Sprintf(reconcile, envelope.Encode()), "X-Scribe-Commit: 1")
	for _, target := range []string{"kv/lost", "range", "history/lost?values=1", "proof/latest/lost?value=1"} {
		c.want(409, "GET /v1/"+target).has("erasure_not_configured")
	}
	c.wantList("GET /v1/range?keys_only=1", "a b first lost@")
}

func TestRetriesWithSubjects(t *testing.T) {
	c := startNode(t)
	const key = "Idempotency-Key: once"
	first := c.want(201, "PUT /v1/kv/k secret", of("ann"), key)
	c.want(201, "PUT /v1/erasable/k secret", of("ann"), key).has(first.body)
	c.want(422, "PUT /v1/kv/k SECRET", of("ann"), key)
	c.want(422, "PUT /v1/kv/k secret", of("ben"), key)
	c.want(422, "PUT /v1/kv/k secret", optsOut, key)
	c.want(201, "PUT /v1/kv/plain v", "Idempotency-Key: plain")
	c.want(422, "PUT /v1/kv/plain v", of("ann"), "Idempotency-Key: plain")

	var ops strings.Builder
	for i := range 40 { // enough to share one command
		fmt.Fprintf(&ops, `{"op":"put","key":"s/%d","value":"v","idempotency_key":"s%[1]d"}`+"\n", i)
	}
	stream := "POST /v1/stream " + ops.String()
	results := c.want(200, stream, sendsLines, of("ann")).lacks(`"code`)
	c.want(200, stream, sendsLines, of("ann")).has(results.body)
	c.want(200, strings.ReplaceAll(stream, `"v"`, `"w"`), sendsLines, of("ann")).lacks(`"seq"`)

	c.admin(200, "erase", "ann")
	c.want(201, "PUT /v1/kv/k secret", of("ann"), key).has(first.body)
	c.want(410, "GET /v1/kv/k") // a late retry does not bring the value back
}

func TestErasedKeyStaysLive(t *testing.T) {
	c := startNode(t)
	id := c.put("k", "old", "ann")
	c.put("gone", "old", "ann")
	c.admin(200, "erase", "ann")
	seq := c.want(410, "GET /v1/kv/k").has(`"code":"erased"`, id).hasHeader("X-Scribe-Subject-Id", id).Get("X-Scribe-Seq")
	c.want(412, "PUT /v1/kv/k new", "If-None-Match: *")
	c.want(409, "PUT /v1/kv/k new", of("ann"), `If-Match: "`+seq+`"`).has("value_erased")
	c.want(201, "PUT /v1/kv/k new", of("ann"), "If-Match: "+c.want(410, "GET /v1/kv/k").Get("ETag"))
	c.wantList("GET /v1/history/k?values=1", "k=new@ann k!")
	c.want(410, "GET /v1/kv/k?seq="+seq, `If-None-Match: "`+seq+`"`)
	c.want(200, "DELETE /v1/kv/gone")
	c.want(404, "GET /v1/kv/gone")
}

// TestManyNewSubjects checks that a write whose keys are created in steps creates each once.
func TestManyNewSubjects(t *testing.T) {
	c := startNode(t)
	const subjects = 2*256 + 1
	for i, route := range []string{"batch", "stream"} {
		var ops []byte
		for n := range subjects {
			ops = fmt.Appendf(ops, "\x04\x01k\x01v\x04%d%03d", i, n)
		}
		c.isStoreDown.Store(true)
		c.want([]int{503, 200}[i], "POST /v1/"+route+" "+string(ops), sendsBinary).has("key_store_unavailable").lacks(`"seq"`)
		c.isStoreDown.Store(false)
		c.want([]int{201, 200}[i], "POST /v1/"+route+" "+string(ops), sendsBinary).lacks(`"code`)
	}
	c.want(200, "GET /v1/admin/keystore/backup").has(fmt.Sprintf(`{"objects":%d}`, 1+2*subjects))
	if n := len(c.list("GET /v1/history/k?values=1&limit=2000")); n != 2*subjects {
		t.Errorf("the key has %d versions", n)
	}
}
