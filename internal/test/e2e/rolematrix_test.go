package e2e

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// roleMatrix is what each key gets from a protected ledger: a request, the status for each column, and the body that is sent or, of a GET,
// a text that every 200 has in it. A column is the role of a key; one with a slash is for orders/ alone. A GET is a HEAD too, and another
// method on these paths is 405, or 401 without a key. Of orders/1 and other/1 there is a value, of orders/0, other/0 and nobody there is
// nothing. PAGE is where a reader of the whole ledger goes on behind the first key of a range.
const roleMatrix = `
                                     none revoked  reader reader/  writer writer/  auditor auditor/  operator admin
GET    /v1/kv/orders/1               401  401      200    200      200    200      403     403       403      200 value of
GET    /orders%2F1                   401  401      200    200      200    200      403     403       403      200
GET    /v1/kv/orders/0               401  401      404    404      404    404      403     403       403      404
GET    /v1/kv/orders/1?seq=0         401  401      404    404      404    404      403     403       403      404
GET    /v1/kv/orders                 401  401      200    403      200    403      403     403       403      200
GET    /v1/kv/orders0                401  401      200    403      200    403      403     403       403      200
GET    /v1/kv/Orders/1               401  401      404    403      404    403      403     403       403      404
GET    /v1/kv/other/1                401  401      200    403      200    403      403     403       403      200
GET    /other%2F1                    401  401      200    403      200    403      403     403       403      200
GET    /v1/kv/other/1?seq=x          401  401      400    403      400    403      403     403       403      400
GET    /v1/kv/orders/../other/1      401  401      404    404      404    404      403     403       403      404
GET    /v1/kv/scribe/audit/keys/reader 401 401     200    403      200    403      403     403       403      200
PUT    /v1/kv/orders/1               401  401      403    403      201    201      403     403       403      201 value of orders/1
PUT    /orders%2F1                   401  401      403    403      201    201      403     403       403      201 value of orders/1
PUT    /v1/kv/other/1                401  401      403    403      201    403      403     403       403      201 value of other/1
PUT    /other%2F1                    401  401      403    403      201    403      403     403       403      201 value of other/1
PUT    /v1/kv/scribe/audit/keys/reader 401 401     403    403      403    403      403     403       403      403 {}
PUT    /v1/kv/scribe%2Faudit/x       401  401      403    403      403    403      403     403       403      403 x
PUT    /v1/kv/scribe/audit           401  401      403    403      201    403      403     403       403      201 x
DELETE /v1/kv/orders/1               401  401      403    403      200    200      403     403       403      200
DELETE /v1/kv/orders/0               401  401      403    403      404    404      403     403       403      404
DELETE /v1/kv/other/1                401  401      403    403      200    403      403     403       403      200
DELETE /v1/kv/scribe/audit/keys/reader 401 401     403    403      403    403      403     403       403      403
POST   /v1/kv/orders/1               401  401      405    405      405    405      405     405       405      405
PATCH  /v1/kv/other/1                401  401      405    405      405    405      405     405       405      405
OPTIONS /v1/kv/other/1               401  401      204    204      204    204      204     204       204      204
POST   /v1/batch                     401  401      403    403      201    201      403     403       403      201 {"ops":[{"op":"put","key":"orders/2","value":"x"}]}
POST   /v1/batch                     401  401      403    403      201    403      403     403       403      201 {"ops":[{"op":"put","key":"orders/2","value":"x"},{"op":"put","key":"other/1","value":"x"}]}
POST   /v1/batch                     401  401      403    403      412    403      403     403       403      412 {"ops":[{"op":"put","key":"orders/2","value":"x"},{"op":"put","key":"other/1","value":"x","if_match":0}]}
POST   /v1/batch                     401  401      403    403      403    403      403     403       403      403 {"ops":[{"op":"put","key":"orders/2","value":"x"},{"op":"delete","key":"scribe/audit/keys/reader"}]}

GET    /v1/history/orders/1?values=1 401  401      200    200      200    200      200     200       403      200 orders/1
GET    /v1/history/other/1?values=1  401  401      200    403      200    403      200     403       403      200
GET    /verify/orders/1              401  401      200    200      200    200      200     200       403      200
GET    /verify/orders/0              401  401      404    404      404    404      404     404       403      404
GET    /verify/other/1               401  401      200    403      200    403      200     403       403      200
GET    /v1/range                     401  401      200    200      200    200      200     200       403      200 orders/1
GET    /v1/range?reverse=1&end=p     401  401      200    200      200    200      200     200       403      200 orders/1
GET    /v1/range?start=orders&ndjson 401  401      200    200      200    200      200     200       403      200 orders/1
GET    /v1/range?prefix=other/       401  401      200    200      200    200      200     200       403      200
GET    /v1/range?cursor=PAGE         401  401      200    200      200    200      200     200       403      200 orders/1
GET    /v1/entries                   401  401      200    200      200    200      200     200       403      200 orders/1
GET    /v1/entries?ndjson            401  401      200    200      200    200      200     200       403      200 orders/1
GET    /v1/proof/consistency?from=1  401  401      200    200      200    200      200     200       403      200
GET    /v1/proof/latest/orders/1     401  401      200    403      200    403      200     403       403      200 orders/1
GET    /v1/proof/range?prefix=orders 401  401      200    403      200    403      200     403       403      200 orders
GET    /v1/manifest                  401  401      200    403      200    403      200     403       200      200
GET    /v1/segments                  401  401      200    403      200    403      200     403       200      200

POST   /v1/admin/seal                401  401      403    403      403    403      403     403       200      200
POST   /v1/admin/compact             401  401      403    403      403    403      403     403       200      200
POST   /v1/admin/scrub               401  401      403    403      403    403      403     403       200      200
POST   /v1/admin/tier                401  401      403    403      403    403      403     403       409      409
GET    /v1/admin/tier                401  401      403    403      403    403      403     403       409      409
GET    /v1/admin/keys                401  401      403    403      403    403      403     403       403      200
POST   /v1/admin/keys                401  401      403    403      403    403      403     403       403      409 {"name":"reader","role":"admin"}
DELETE /v1/admin/keys/nobody         401  401      403    403      403    403      403     403       403      404
POST   /v1/admin/keys/nobody/rotate  401  401      403    403      403    403      403     403       403      404 {}
GET    /cluster/status               401  401      403    403      403    403      403     403       200      200
GET    /cluster/members              401  401      403    403      403    403      403     403       200      200
GET    /cluster/leader               401  401      403    403      403    403      403     403       200      200
POST   /cluster/join                 401  401      403    403      403    403      403     403       400      400 {"node_id":9}
POST   /cluster/leave                401  401      403    403      403    403      403     403       200      200 {"node_id":9}
POST   /cluster/promote              401  401      403    403      403    403      403     403       404      404 {"node_id":9}
POST   /cluster/demote               401  401      403    403      403    403      403     403       404      404 {"node_id":9}
GET    /v1/admin/failback            401  401      403    403      403    403      403     403       403      200
POST   /v1/admin/failback            401  401      403    403      403    403      403     403       403      400
POST   /cluster/transfer             401  401      403    403      403    403      403     403       404      404 {"node_id":9}
POST   /cluster/upgrade/confirm      401  401      403    403      403    403      403     403       200      200
POST   /cluster/failover             401  401      403    403      403    403      403     403       403      409
GET    /metrics                      401  401      403    403      403    403      403     403       200      200
GET    /v1/admin/debug/log           401  401      403    403      403    403      403     403       200      200
GET    /metrics/prometheus           401  401      403    403      403    403      403     403       200      200

GET    /health                       200  200      200    200      200    200      200     200       200      200
GET    /readyz                       200  200      200    200      200    200      200     200       200      200
GET    /livez                        200  200      200    200      200    200      200     200       200      200
GET    /                             401  401      200    200      200    200      200     200       200      200
GET    /v1/nothing                   401  401      404    404      404    404      404     404       404      404
GET    /debug/pprof/                 401  401      404    404      404    404      404     404       404      404
`

// roleRow is a line of the matrix.
type roleRow struct {
	method, path, body string
	status             map[string]string // by column
}

// roleRows reads the matrix, and adds what it says of other methods.
func roleRows() (columns []string, rows []roleRow) {
	lines := strings.Split(strings.ReplaceAll(strings.TrimSpace(roleMatrix), "\n\n", "\n"), "\n")
	columns = strings.Fields(lines[0])
	has := map[string]bool{}
	var refused map[string]string // a method that a path does not have
	for _, line := range lines[1:] {
		fields := strings.Fields(line)
		r := roleRow{method: fields[0], path: fields[1], body: strings.Join(fields[2+len(columns):], " "), status: map[string]string{}}
		for i, name := range columns {
			r.status[name] = fields[2+i]
		}
		path, _, _ := strings.Cut(r.path, "?")
		has[r.method+path] = true
		rows = append(rows, r)
		if r.method == "PATCH" {
			refused = r.status
		}
	}
	for _, r := range slices.Clone(rows) {
		routed := true
		if r.method == "GET" {
			routed = r.status["operator"] != "404" // the role sees no keys, so that it is the route that is not there
			head := r
			head.method, head.body = "HEAD", ""
			rows = append(rows, head)
		}
		path, _, _ := strings.Cut(r.path, "?")
		if !routed || strings.HasPrefix(path, "/v1/kv/") || strings.Contains(path, "%2F") {
			continue // the methods of values have rows of their own
		}
		for _, method := range []string{"GET", "PUT", "POST", "DELETE", "PATCH"} {
			if !has[method+path] {
				has[method+path] = true
				rows = append(rows, roleRow{method: method, path: path, status: refused})
			}
		}
	}
	return columns, rows
}

// TestRoleMatrix asks the leader and a follower for everything, with every kind of key.
func TestRoleMatrix(t *testing.T) {
	c := formCluster(t, clusterOptions{})
	leader := c.leader()
	k := protect(t, peersOf(append([]*peer{leader}, c.except(leader)...))...)
	for _, key := range []string{"orders", "orders/1", "orders0", "other/1"} {
		leader.put(key, "value of "+key)
	}
	page := leader.list("/v1/range?limit=1").Next
	columns, rows := roleRows()
	secrets := map[string]string{"none": ""}
	for _, name := range columns[1:] {
		role, own := strings.CutSuffix(strings.Replace(name, "revoked", "admin", 1), "/")
		args := []string{"--role", role}
		if own {
			args = append(args, "--prefix", "orders/")
		}
		secrets[name] = k.add(strings.ReplaceAll(name, "/", "-orders"), args...)
	}
	k.must("key", "revoke", "revoked")
	for _, p := range []*peer{leader, c.except(leader)[0]} {
		holders := map[string]*scribe{}
		for name, secret := range secrets {
			s := &scribe{t: t, addr: p.addr, member: true}
			if secret != "" {
				s.key.Store(&secret)
			}
			holders[name] = s
			want := map[bool]int{true: 401, false: 200}[name == "none" || name == "revoked"]
			eventually(t, func() string {
				if got := with(p.scribe, secret, "GET", "/", ""); got != want {
					return fmt.Sprintf("node %d answers the key %s with %d", p.id, name, got)
				}
				return ""
			})
		}
		for _, r := range rows {
			for _, name := range columns {
				a := r.ask(holders[name], strings.ReplaceAll(r.path, "PAGE", page))
				if got := fmt.Sprint(a.status); got != r.status[name] {
					t.Errorf("node %d, %s with the key %s: %s, want %s: %.200s", p.id, a.what, name, got, r.status[name], a.body)
				}
				if a.status == 200 && r.method == "GET" && !strings.Contains(string(a.body), r.body) {
					t.Errorf("node %d, %s with the key %s: no %s in %.300s", p.id, a.what, name, r.body, a.body)
				}
				if told := k.tells(name, a); told != "" {
					t.Errorf("node %d, %s with the key %s tells %s: %.300s", p.id, a.what, name, told, a.body)
				}
				if a.status == 200 && r.method == "DELETE" {
					leader.put(strings.TrimPrefix(r.path, "/v1/kv/"), "value of the next one")
				}
				twin := strings.NewReplacer("other/1", "other/0", "orders/1", "orders/0", "nobody", "reader").Replace(r.path)
				if twin == r.path || a.status != 401 && a.status != 403 {
					continue
				}
				if b := r.ask(holders[name], twin); b.timeless() != a.timeless() {
					t.Errorf("node %d, the key %s can tell what exists:\n%s: %s\n%s: %s", p.id, name, a.what, a.timeless(), b.what, b.timeless())
				}
			}
		}
	}
	writers := map[string]string{"": "scribe/audit/keys/alice", "alice": "", "admin": "", "writer": "", "writer-orders": "orders/",
		"operator": "scribe/audit/members/"}
	for _, e := range leader.replay() { // what was refused has left nothing behind
		own, writes := writers[e.Principal]
		if e.Op != "segment" && !(writes && strings.HasPrefix(e.key(t), own)) {
			t.Errorf("%q has written %s", e.Principal, e.key(t))
		}
	}
}

func (r *roleRow) ask(s *scribe, path string) *answer {
	s.t.Helper()
	headers := []string{"X-Request-Id", "matrix", "Content-Type", "application/json"}
	if strings.HasSuffix(path, "ndjson") {
		headers = append(headers, "Accept", "application/x-ndjson")
	}
	if r.method == "GET" {
		return s.get(path, headers...)
	}
	return s.do(r.method, path, []byte(r.body), headers...)
}

// timeless is an answer without its date.
func (a *answer) timeless() string {
	header := maps.Clone(a.header)
	header.Del("Date")
	return fmt.Sprint(a.status, header, string(a.body))
}

// tells returns what an answer shows that the holder of a key may not know.
func (k *keyring) tells(name string, a *answer) string {
	text := fmt.Sprint(a.header) + string(a.body)
	shows := func(parts ...string) bool {
		return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(text, part) })
	}
	role, own := strings.CutSuffix(name, "/")
	outside := own || role == "none" || role == "revoked" || role == "operator"
	public := a.status == 200 && (strings.HasSuffix(a.what, "/health") || strings.HasSuffix(a.what, "/readyz"))
	switch {
	case shows(k.secrets...):
		return "a secret"
	case outside && shows("other/", "orders0", "min_key", "audit/keys"):
		return "keys of others"
	case outside && !own && shows("orders/"):
		return "keys"
	case (outside && !own || role == "auditor") && shows("value of"):
		return "values"
	case public && role != "operator" && role != "admin" && strings.Count(string(a.body), `":`) > 4:
		return "how the node is"
	}
	return ""
}
