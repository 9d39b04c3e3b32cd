package migrate_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
)

type object = map[string]any

type keyValue struct {
	Key, Value                           []byte
	CreateRevision, ModRevision, Version int64
	Lease                                int64
}

type rangeRequest struct {
	Key       []byte
	End       []byte `json:"range_end"`
	Revision  int64  `json:",string"`
	Limit     int    `json:",string"`
	CountOnly bool   `json:"count_only"`
}

type event struct {
	keyValue
	isDelete bool
}

// A fakeEtcd responds like the JSON gateway of etcd 3.6.
type fakeEtcd struct {
	*httptest.Server
	mu                  sync.Mutex
	cluster             uint64
	events              []event
	revision, compacted int64
	password, token     string
	watches             int
	onWatch             func() // called before each watch
	lostRevision        int64  // omitted from watches
	maxEvents           int    // if not 0, a longer watch message fails or is fragmented
	fragmentedWatches   int
}

func newFakeEtcd(t *testing.T) *fakeEtcd {
	e := &fakeEtcd{cluster: 1<<63 + 7, revision: 1, onWatch: func() {}}
	e.Server = httptest.NewServer(e)
	t.Cleanup(e.Close)
	return e
}

// commit adds a revision. Each op is KEY=VALUE, or a key to delete.
func (e *fakeEtcd) commit(ops ...string) {
	e.revision++
	for _, op := range ops {
		key, value, isPut := strings.Cut(op, "=")
		kv := keyValue{Key: []byte(key), ModRevision: e.revision}
		if isPut {
			kv.Value, kv.CreateRevision, kv.Version = []byte(value), e.revision, 1
			for _, old := range slices.Backward(e.events) {
				if string(old.Key) == key {
					if !old.isDelete {
						kv.CreateRevision, kv.Version = old.CreateRevision, old.Version+1
					}
					break
				}
			}
		}
		e.events = append(e.events, event{kv, !isPut})
	}
}

func (e *fakeEtcd) stateAt(revision int64) map[string]keyValue {
	state := map[string]keyValue{}
	for _, v := range e.events {
		if v.ModRevision <= revision {
			if state[string(v.Key)] = v.keyValue; v.isDelete {
				delete(state, string(v.Key))
			}
		}
	}
	return state
}

func (e *fakeEtcd) header() object {
	return object{"cluster_id": fmt.Sprint(e.cluster), "revision": fmt.Sprint(e.revision)}
}

// encodeKV omits zero fields and quotes numbers, as the gateway does.
func encodeKV(kv keyValue) object {
	o := object{"key": kv.Key, "mod_revision": fmt.Sprint(kv.ModRevision)}
	if kv.Version > 0 {
		o["create_revision"], o["version"] = fmt.Sprint(kv.CreateRevision), fmt.Sprint(kv.Version)
	}
	if kv.Lease != 0 {
		o["lease"] = fmt.Sprint(kv.Lease)
	}
	if len(kv.Value) > 0 {
		o["value"] = kv.Value
	}
	return o
}

func (e *fakeEtcd) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	e.mu.Lock()
	defer e.mu.Unlock()
	var request struct {
		rangeRequest
		Password string
		Create   struct {
			Start    int64 `json:"start_revision,string"`
			Fragment bool
		} `json:"create_request"`
	}
	_ = json.NewDecoder(r.Body).Decode(&request)
	send := func(o object) { _ = json.NewEncoder(w).Encode(o) }
	fail := func(status int, message string) {
		w.WriteHeader(status)
		send(object{"code": 3, "message": "etcdserver: " + message})
	}
	switch token, isLogin := r.Header.Get("Authorization"), r.URL.Path == "/v3/auth/authenticate"; {
	case isLogin && request.Password != e.password:
		fail(400, "authentication failed, invalid user ID or password")
	case isLogin:
		e.token += "t"
		send(object{"header": e.header(), "token": e.token})
	case e.password != "" && token == "":
		fail(400, "user name is empty")
	case token != e.token:
		fail(401, "invalid auth token")
	case r.URL.Path == "/v3/watch":
		e.watch(request.Create.Start, request.Create.Fragment, send)
	case request.Revision > 0 && request.Revision < e.compacted:
		fail(400, "mvcc: required revision has been compacted")
	default:
		send(e.readRange(request.rangeRequest))
	}
}

func (e *fakeEtcd) readRange(r rangeRequest) object {
	var kvs []object
	state, response := e.stateAt(r.Revision), object{"header": e.header()}
	for _, key := range slices.Sorted(maps.Keys(state)) {
		if !r.CountOnly && key >= string(r.Key) && (string(r.End) == "\x00" || key < string(r.End)) {
			if len(kvs) == r.Limit {
				response["more"] = true
				break
			}
			kvs = append(kvs, encodeKV(state[key]))
			response["kvs"] = kvs
		}
	}
	return response
}

func (e *fakeEtcd) watch(start int64, fragment bool, sendMessage func(object)) {
	send := func(o object) { o["header"] = e.header(); sendMessage(object{"result": o}) }
	if fragment {
		e.fragmentedWatches++
	}
	e.watches++
	e.onWatch()
	if send(object{"created": true}); start < e.compacted {
		send(object{"canceled": true, "compact_revision": fmt.Sprint(e.compacted)})
		return
	}
	var events []object
	for _, v := range e.events {
		if o := (object{"kv": encodeKV(v.keyValue)}); v.ModRevision >= start && v.ModRevision != e.lostRevision {
			if events = append(events, o); v.isDelete {
				o["type"] = "DELETE"
			}
		}
	}
	for ; e.maxEvents > 0 && len(events) > e.maxEvents; events = events[e.maxEvents:] {
		if !fragment {
			sendMessage(object{"error": object{"code": 8, "message": "grpc: trying to send message larger than max"}})
			return
		}
		send(object{"events": events[:e.maxEvents], "fragment": true})
	}
	send(object{"events": events})
	if e.token != "" {
		e.token += "expired"
	}
}
