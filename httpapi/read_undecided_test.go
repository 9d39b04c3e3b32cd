package httpapi

import (
	"bytes"
	"testing"
)

// A restarted node may lack writes that it served before. A local read must not deny that they
// exist, but all other local reads succeed.
func TestStaleReadsDoNotDenyWhatIsUndecided(t *testing.T) {
	r := newTestServer(t, nil)
	check := func(size string, wants map[string]int) {
		t.Helper()
		for target, status := range wants {
			if status == 503 {
				r.get(target).wantProblem(t, 503, codeNotReady)
			} else {
				r.get(target, acceptUnsigned).wantStatus(t, status)
			}
			if t.Failed() {
				t.Fatalf("%s, ledger with %s", target, size)
			}
		}
	}
	lacks := []byte("m/lost")
	r.model.undecided = func(start, end []byte) bool {
		return bytes.Compare(start, lacks) <= 0 && (end == nil || bytes.Compare(lacks, end) < 0)
	}
	check("nothing", map[string]int{
		"/v1/kv/m/lost?consistency=stale": 503,
		"/v1/range?consistency=stale":     503,
		"/v1/entries?consistency=stale":   503,
	})
	r.do("PUT", "/v1/kv/a", "1").wantStatus(t, 201)
	r.do("PUT", "/v1/kv/z", "2").wantStatus(t, 201)
	check("two entries", map[string]int{
		"/v1/kv/a?consistency=stale":                       200,
		"/v1/kv/never?consistency=stale":                   404,
		"/v1/kv/m/lost?consistency=stale":                  503,
		"/v1/kv/m/lost?consistency=stale&seq=2":            503,
		"/v1/kv/m/lost?consistency=stale&seq=1":            404,
		"/v1/kv/m/lost?consistency=stale&as_of_seq=1":      404,
		"/v1/kv/m/lost":                                    404, // linearizable, so the leader was consulted
		"/v1/kv/m/lost?consistency=stale&max_staleness=1s": 404,
		"/v1/history/m/lost?consistency=stale":             503,
		"/v1/history/a?consistency=stale":                  200,
		"/verify/m/lost?consistency=stale":                 503,
		"/verify/a?consistency=stale":                      200,
		"/v1/range?consistency=stale":                      503,
		"/v1/range?consistency=stale&prefix=m/":            503,
		"/v1/range?consistency=stale&end=b":                200,
		"/v1/range?consistency=stale&as_of_seq=1":          200,
		"/v1/range?consistency=stale&as_of_seq=2":          503,
		"/v1/range":                                           200,
		"/v1/entries?consistency=stale":                       200,
		"/v1/entries?consistency=stale&from=2":                503,
		"/v1/proof/consistency?consistency=stale&from=1&to=3": 503,
		"/v1/proof/consistency?consistency=stale&from=1&to=2": 200,
	})
}
