package httpapi

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
)

const asJSON = "Content-Type: application/json"

// describeVersions summarizes a response of /v1/get as "as_of_seq value… +remaining".
func describeVersions(t *testing.T, got reply) (summary, position string) {
	t.Helper()
	got.wantStatus(t, 200)
	var body struct {
		AsOfSeq   json.RawMessage `json:"as_of_seq"`
		Position  string
		Entries   []*struct{ Value string }
		Remaining int
	}
	if err := json.Unmarshal([]byte(got.body), &body); err != nil {
		t.Fatal(err)
	}
	summary = string(body.AsOfSeq)
	for _, e := range body.Entries {
		if e == nil {
			summary += " -"
		} else {
			summary += fmt.Sprintf(" %.3s", e.Value)
		}
	}
	return fmt.Sprint(summary, " +", body.Remaining), body.Position
}

func TestGetManyReadsOneState(t *testing.T) {
	r := newTestServer(t, func(o *Options) { o.MaxPageBytes = 100 << 10 })
	check := func(query, body, want string) {
		t.Helper()
		if got, _ := describeVersions(t, r.do("POST", "/v1/get"+query, body, asJSON)); got != want {
			t.Errorf("%s %s: got %q, want %q", query, body, got, want)
		}
	}
	check("", `{"keys":["a"]}`, "null - +0")
	for _, put := range [][2]string{{"a", "a0"}, {"%FF", "bin"}, {"a", "a2"}, {"big", strings.Repeat("b", 60<<10)},
		{"huge", strings.Repeat("h", 1<<20)}} {
		r.do("PUT", "/v1/kv/"+put[0], put[1]).wantStatus(t, 201)
	}
	r.do("DELETE", "/v1/kv/%FF", "").wantStatus(t, 200)
	check("", `{"keys":[]}`, "5 +0")
	check("", `{"keys":["none","a","a"]}`, "5 - a2 a2 +0")
	check("", `{"keys_b64":["/w==","YQ=="],"keys":null}`, "5 - a2 +0")
	check("?as_of_seq=1", `{"keys_b64":["/w==","YQ=="]}`, "1 bin a0 +0")
	check("?as_of_seq=99&consistency=stale", `{"keys":["a"]}`, "5 a2 +0")
	check("?as_of_time=2000-01-01T00:00:00Z", `{"keys":["a"]}`, "null - +0")
	check("", `{"keys":["big","none","big","a"]}`, "5 bbb - +2")
	check("", `{"keys":["huge","a"]}`, "5 hhh +1")

	entry := strings.TrimSuffix(strings.TrimPrefix(r.get("/v1/range?end=b").body, `{"entries":[`), "]}\n")
	if got := r.do("POST", "/v1/get", `{"keys":["a"]}`, asJSON); !strings.Contains(got.body, entry) {
		t.Errorf("got %s, want the entry of a list: %s", got.body, entry)
	}

	r.model.undecided = func(start, _ []byte) bool { return bytes.Equal(start, []byte("lost")) }
	r.do("POST", "/v1/get?consistency=stale", `{"keys":["a","lost"]}`, asJSON).wantProblem(t, 503, codeNotReady)
	check("?consistency=stale&as_of_seq=5", `{"keys":["a","lost"]}`, "5 a2 - +0")
}

func TestGetManyRejectsInvalidRequests(t *testing.T) {
	r := newTestServer(t, nil)
	for _, body := range []string{``, `{}`, `{"keys":[1]}`, `{"keys":["a"],"keys_b64":[]}`, `{"keys_b64":["a"]}`, `{"key":["a"]}`} {
		r.do("POST", "/v1/get", body, asJSON).wantProblem(t, 400, codeBadRequest)
	}
	r.do("POST", "/v1/get", `{"keys":["a",""]}`, asJSON).wantProblem(t, 400, codeKeyEmpty)
	r.do("POST", "/v1/get", `{"keys":["a"]}`, "Content-Type: text/plain").wantProblem(t, 415, codeMediaType)
	r.do("POST", "/v1/get", `{"keys":["a"]}`, asJSON, ifPosition+": 12").wantProblem(t, 400, codeBadRequest)
	keys := strings.Join(slices.Repeat([]string{`"a"`}, 1000), ",")
	r.do("POST", "/v1/get", `{"keys":[`+keys+`]}`, asJSON).wantStatus(t, 200)
	r.do("POST", "/v1/get", `{"keys":[`+keys+`,"a"]}`, asJSON).wantProblem(t, 413, codeBatchTooLarge)
}

// TestRequiredPosition uses a seq after the ledger was replaced by one in which that seq is another
// version of the same key.
func TestRequiredPosition(t *testing.T) {
	original := newTestServer(t, func(o *Options) { o.Backend = serving(newHistory("a", "b", "c")) })
	_, at := describeVersions(t, original.do("POST", "/v1/get", `{"keys":[]}`, asJSON))
	for _, request := range [][3]string{
		{"POST", "/v1/get?as_of_seq=2&consistency=stale", `{"keys":["k0"]}`},
		{"GET", "/v1/range?as_of_seq=2&consistency=stale"},
		{"GET", "/v1/kv/k0?as_of_seq=2"},
		{"POST", "/v1/batch", `{"ops":[{"op":"put","key":"k0","value":"d","if_match":2}]}`},
		{"PUT", "/v1/kv/k0", "d"},
		{"DELETE", "/v1/kv/k0"},
	} {
		for _, other := range []*model{newHistory("a", "b", "C"), newHistory("a")} {
			size := other.NextSeq()
			r := newTestServer(t, func(o *Options) { o.Backend = serving(other) })
			r.do(request[0], request[1], request[2], asJSON, ifPosition+": "+at).wantProblem(t, 409, codeHistoryChanged)
			if other.NextSeq() != size {
				t.Errorf("%s appended an entry", request[1])
			}
		}
		if got := original.do(request[0], request[1], request[2], asJSON, ifPosition+": "+at); got.status/100 != 2 {
			t.Errorf("%s in the same history: %+v", request[1], got)
		}
	}
}

func TestStreamRequiresPosition(t *testing.T) {
	r := newTestServer(t, func(o *Options) { o.Backend = serving(newHistory("a", "b", "c")) })
	r.do("POST", "/v1/stream", putLine("k0", `,"if_match":2`), "Content-Type: "+mediaNDJSON,
		ifPosition+": 2-0123456789abcdef").wantProblem(t, 409, codeHistoryChanged)
}
