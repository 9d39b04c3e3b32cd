package security

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// roleMatrix lists the status that each access key gets from a protected ledger. A row has a
// request, one status per column, and then the request body or, for a GET, text that every 200
// response must contain. A column is a role; a trailing slash restricts the key to orders/. Each
// GET is also sent as HEAD, and any other method on these paths must get 405, or 401 without a key.
// orders/1 and other/1 exist; orders/0, other/0 and the access key "nobody" do not. PAGE is an
// unrestricted reader's cursor after the first key of a range.
const roleMatrix = `
                                     none revoked  reader reader/  writer writer/  auditor auditor/  confirmer backup expirer operator admin
GET    /v1/kv/orders/1               401  401      200    200      200    200      403     403       200       403    403     403      200 value of
GET    /orders%2F1                   401  401      200    200      200    200      403     403       200       403    403     403      200
GET    /v1/kv/orders/0               401  401      404    404      404    404      403     403       404       403    403     403      404
GET    /v1/kv/orders/1?seq=0         401  401      404    404      404    404      403     403       404       403    403     403      404
GET    /v1/kv/orders                 401  401      200    403      200    403      403     403       200       403    403     403      200
GET    /v1/kv/orders0                401  401      200    403      200    403      403     403       200       403    403     403      200
GET    /v1/kv/Orders/1               401  401      404    403      404    403      403     403       404       403    403     403      404
GET    /v1/kv/other/1                401  401      200    403      200    403      403     403       200       403    403     403      200
GET    /other%2F1                    401  401      200    403      200    403      403     403       200       403    403     403      200
GET    /v1/kv/other/1?seq=x          401  401      400    403      400    403      403     403       400       403    403     403      400
GET    /v1/kv/orders/../other/1      401  401      404    404      404    404      403     403       404       403    403     403      404
GET    /v1/kv/scribe/audit/keys/reader 401 401     200    403      200    403      403     403       200       403    403     403      200
PUT    /v1/kv/orders/1               401  401      403    403      201    201      403     403       403       403    403     403      201 value of orders/1
PUT    /orders%2F1                   401  401      403    403      201    201      403     403       403       403    403     403      201 value of orders/1
PUT    /v1/kv/other/1                401  401      403    403      201    403      403     403       403       403    403     403      201 value of other/1
PUT    /other%2F1                    401  401      403    403      201    403      403     403       403       403    403     403      201 value of other/1
PUT    /v1/kv/scribe/audit/keys/reader 401 401     403    403      403    403      403     403       403       403    403     403      403 {}
PUT    /v1/kv/scribe%2Faudit/x       401  401      403    403      403    403      403     403       403       403    403     403      403 x
PUT    /v1/kv/scribe/audit           401  401      403    403      201    403      403     403       403       403    403     403      201 x
DELETE /v1/kv/orders/1               401  401      403    403      200    200      403     403       403       403    403     403      200
DELETE /v1/kv/orders/0               401  401      403    403      404    404      403     403       403       403    403     403      404
DELETE /v1/kv/other/1                401  401      403    403      200    403      403     403       403       403    403     403      200
DELETE /v1/kv/scribe/audit/keys/reader 401 401     403    403      403    403      403     403       403       403    403     403      403
POST   /v1/kv/orders/1               401  401      405    405      405    405      405     405       405       405    405     405      405
PATCH  /v1/kv/other/1                401  401      405    405      405    405      405     405       405       405    405     405      405
OPTIONS /v1/kv/other/1               401  401      204    204      204    204      204     204       204       204    204     204      204
POST   /v1/batch                     401  401      403    403      201    201      403     403       403       403    403     403      201 {"ops":[{"op":"put","key":"orders/2","value":"x"}]}
POST   /v1/batch                     401  401      403    403      201    403      403     403       403       403    403     403      201 {"ops":[{"op":"put","key":"orders/2","value":"x"},{"op":"put","key":"other/1","value":"x"}]}
POST   /v1/batch                     401  401      403    403      412    403      403     403       403       403    403     403      412 {"ops":[{"op":"put","key":"orders/2","value":"x"},{"op":"put","key":"other/1","value":"x","if_match":0}]}
POST   /v1/batch                     401  401      403    403      403    403      403     403       403       403    403     403      403 {"ops":[{"op":"put","key":"orders/2","value":"x"},{"op":"delete","key":"scribe/audit/keys/reader"}]}
GET    /v1/idempotency/none          401  401      403    403      404    404      403     403       403       403    403     403      404

GET    /v1/history/orders/1?values=1 401  401      200    200      200    200      200     200       200       403    403     403      200 orders/1
GET    /v1/history/other/1?values=1  401  401      200    403      200    403      200     403       200       403    403     403      200
GET    /verify/orders/1              401  401      200    200      200    200      200     200       200       403    403     403      200
GET    /verify/orders/0              401  401      404    404      404    404      404     404       404       403    403     403      404
GET    /verify/other/1               401  401      200    403      200    403      200     403       200       403    403     403      200
POST   /v1/get                       401  401      200    200      200    200      403     403       200       403    403     403      200 {"keys":["orders/1"]}
POST   /v1/get                       401  401      200    403      200    403      403     403       200       403    403     403      200 {"keys":["orders/1","other/1"]}
GET    /v1/range                     401  401      200    200      200    200      200     200       200       403    403     403      200 orders/1
GET    /v1/range?reverse=1&end=p     401  401      200    200      200    200      200     200       200       403    403     403      200 orders/1
GET    /v1/range?start=orders&_=ndjson 401  401      200    200      200    200      200     200       200       403    403     403      200 orders/1
GET    /v1/range?prefix=other/       401  401      200    200      200    200      200     200       200       403    403     403      200
GET    /v1/range?cursor=PAGE         401  401      200    200      200    200      200     200       200       403    403     403      200 orders/1
GET    /v1/entries                   401  401      200    200      200    200      200     200       200       403    403     403      200 orders/1
GET    /v1/entries?_=ndjson          401  401      200    200      200    200      200     200       200       403    403     403      200 orders/1
GET    /v1/proof/consistency?from=1  401  401      200    200      200    200      200     200       200       403    403     403      200
GET    /v1/proof/latest/orders/1     401  401      200    403      200    403      200     403       200       403    403     403      200 orders/1
GET    /v1/proof/history/orders/1    401  401      200    403      200    403      200     403       200       403    403     403      200 orders/1
POST   /v1/proof/answer              401  401      415    415      415    415      415     415       415       403    403     403      415
GET    /v1/proof/access              401  401      200    200      200    200      200     200       200       403    403     403      200
GET    /v1/proof/range?prefix=orders 401  401      200    403      200    403      200     403       200       403    403     403      200 orders
GET    /v1/proof/evidence?neighbors=1&prefix=orders&partial_prefix=1 401 401    200    403      200    403      200     403       200       403    403     403      200 orders
GET    /v1/manifest                  401  401      200    403      200    403      200     403       200       403    403     200      200
GET    /v1/segments                  401  401      200    403      200    403      200     403       200       403    403     200      200

POST   /v1/admin/seal                401  401      403    403      403    403      403     403       403       403    403     200      200
POST   /v1/admin/compact             401  401      403    403      403    403      403     403       403       403    403     200      200
POST   /v1/admin/scrub               401  401      403    403      403    403      403     403       403       403    403     200      200
POST   /v1/admin/tier                401  401      403    403      403    403      403     403       403       403    403     409      409
GET    /v1/admin/tier                401  401      403    403      403    403      403     403       403       403    403     409      409
GET    /v1/admin/keys                401  401      403    403      403    403      403     403       403       403    403     403      200
POST   /v1/admin/keys                401  401      403    403      403    403      403     403       403       403    403     403      409 {"name":"reader","role":"admin"}
DELETE /v1/admin/keys/nobody         401  401      403    403      403    403      403     403       403       403    403     403      404
POST   /v1/admin/keys/nobody/rotate  401  401      403    403      403    403      403     403       403       403    403     403      404 {}
GET    /v1/admin/subjects            401  401      403    403      403    403      403     403       403       200    403     403      200
POST   /v1/admin/subjects/erase      401  401      403    403      403    403      403     403       403       403    403     403      400 {}
POST   /v1/admin/subjects/hold       401  401      403    403      403    403      403     403       403       403    403     403      400 {}
POST   /v1/admin/subjects/replay     401  401      403    403      403    403      403     403       403       403    403     403      400 {}
POST   /v1/admin/expiry              401  401      403    403      403    403      403     403       403       403    400     403      400 invalid
POST   /v1/admin/expiry/resume       401  401      403    403      403    403      403     403       403       403    403     403      409
POST   /v1/admin/tenants/x/hold      401  401      403    403      403    403      403     403       403       403    403     403      404
POST   /v1/admin/tenants/x/release   401  401      403    403      403    403      403     403       403       403    403     403      404
POST   /v1/admin/tenants/x/retention 401  401      403    403      403    403      403     403       403       403    403     403      400 {}
POST   /v1/admin/backup              401  401      403    403      403    403      403     403       403       400    403     403      400 invalid
POST   /v1/admin/backup/complete     401  401      403    403      403    403      403     403       403       204    403     403      204
GET    /v1/audits                    401  401      200    200      200    200      200     200       200       403    403     200      200
POST   /v1/audits                    401  401      400    403      400    403      403     403       400       403    403     403      400 {}
GET    /cluster/status               401  401      403    403      403    403      403     403       403       403    403     200      200
GET    /cluster/members              401  401      403    403      403    403      403     403       403       403    403     200      200
GET    /cluster/leader               401  401      403    403      403    403      403     403       403       403    403     200      200
POST   /cluster/join                 401  401      403    403      403    403      403     403       403       403    403     400      400 {"node_id":9}
POST   /cluster/leave                401  401      403    403      403    403      403     403       403       403    403     200      200 {"node_id":9}
POST   /cluster/promote              401  401      403    403      403    403      403     403       403       403    403     404      404 {"node_id":9}
POST   /cluster/demote               401  401      403    403      403    403      403     403       403       403    403     404      404 {"node_id":9}
GET    /v1/admin/failback            401  401      403    403      403    403      403     403       403       403    403     403      200
POST   /v1/admin/failback            401  401      403    403      403    403      403     403       403       403    403     403      400
GET    /v1/admin/reconcile           401  401      403    403      403    403      403     403       403       403    403     403      200
POST   /v1/admin/reconcile           401  401      403    403      403    403      403     403       403       403    403     403      400
POST   /cluster/transfer             401  401      403    403      403    403      403     403       403       403    403     404      404 {"node_id":9}
POST   /cluster/upgrade/confirm      401  401      403    403      403    403      403     403       403       403    403     200      200
POST   /cluster/failover             401  401      403    403      403    403      403     403       403       403    403     403      409
GET    /metrics                      401  401      403    403      403    403      403     403       403       403    403     200      200
GET    /v1/admin/debug/log           401  401      403    403      403    403      403     403       403       403    403     200      200
GET    /metrics/prometheus           401  401      403    403      403    403      403     403       403       403    403     200      200

GET    /health                       200  200      200    200      200    200      200     200       200       200    200     200      200
GET    /readyz                       200  200      200    200      200    200      200     200       200       200    200     200      200
GET    /livez                        200  200      200    200      200    200      200     200       200       200    200     200      200
GET    /                             401  401      200    200      200    200      200     200       200       200    200     200      200
GET    /v1/nothing                   401  401      404    404      404    404      404     404       404       404    404     404      404
GET    /debug/pprof/                 401  401      404    404      404    404      404     404       404       404    404     404      404
`

// roleRow is a line of the matrix.
type roleRow struct {
	method, path, body string
	status             map[string]string // by column
}

// roleRows parses the matrix and adds the implied rows for other methods.
func roleRows() (columns []string, rows []roleRow) {
	lines := strings.Split(strings.ReplaceAll(strings.TrimSpace(roleMatrix), "\n\n", "\n"), "\n")
	columns = strings.Fields(lines[0])
	has := map[string]bool{}
	var rejected map[string]string // statuses for an unsupported method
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
			rejected = r.status
		}
	}
	for _, r := range slices.Clone(rows) {
		routed := true
		if r.method == "GET" {
			// an operator cannot see keys, so 404 means an unknown route
			routed = r.status["operator"] != "404"
			head := r
			head.method, head.body = "HEAD", ""
			rows = append(rows, head)
		}
		path, _, _ := strings.Cut(r.path, "?")
		if !routed || strings.HasPrefix(path, "/v1/kv/") || strings.Contains(path, "%2F") {
			continue // value routes list their methods explicitly
		}
		for _, method := range []string{"GET", "PUT", "POST", "DELETE", "PATCH"} {
			if !has[method+path] {
				has[method+path] = true
				rows = append(rows, roleRow{method: method, path: path, status: rejected})
			}
		}
	}
	return columns, rows
}

// TestRoleMatrix sends every request with every kind of access key to the leader and to a follower.
func TestRoleMatrix(t *testing.T) {
	c := e2e.FormCluster(t, e2e.ClusterOptions{})
	leader := c.Leader()
	k := e2e.Protect(t, e2e.ProcessesOf(append([]*e2e.Peer{leader}, c.Except(leader)...))...)
	for _, key := range []string{"orders", "orders/1", "orders0", "other/1"} {
		leader.Put(key, "value of "+key)
	}
	page := leader.List("/v1/range?limit=1").Next
	columns, rows := roleRows()
	secrets := map[string]string{"none": ""}
	for _, name := range columns[1:] {
		role, own := strings.CutSuffix(strings.Replace(name, "revoked", "admin", 1), "/")
		args := []string{"--role", role}
		if own {
			args = append(args, "--prefix", "orders/")
		}
		secrets[name] = k.Add(strings.ReplaceAll(name, "/", "-orders"), args...)
	}
	k.MustRun("key", "revoke", "revoked")
	for _, p := range []*e2e.Peer{leader, c.Except(leader)[0]} {
		holders := map[string]*e2e.Process{}
		for name, secret := range secrets {
			s := &e2e.Process{T: t, Addr: p.Addr, Member: true}
			if secret != "" {
				s.Key.Store(&secret)
			}
			holders[name] = s
			want := map[bool]int{true: 401, false: 200}[name == "none" || name == "revoked"]
			e2e.Eventually(t, func() string {
				if got := e2e.StatusWithKey(p.Process, secret, "GET", "/", ""); got != want {
					return fmt.Sprintf("node %d, key %s: status %d", p.ID, name, got)
				}
				return ""
			})
		}
		for _, r := range rows {
			for _, name := range columns {
				a := r.send(holders[name], strings.ReplaceAll(r.path, "PAGE", page))
				if got := fmt.Sprint(a.Status); got != r.status[name] {
					t.Errorf("node %d, %s with the key %s: %s, want %s: %.200s", p.ID, a.What, name, got, r.status[name], a.Body)
				}
				if a.Status == 200 && r.method == "GET" && !strings.Contains(string(a.Body), r.body) {
					t.Errorf("node %d, %s with the key %s: no %s in %.300s", p.ID, a.What, name, r.body, a.Body)
				}
				if leak := findLeak(k, name, a); leak != "" {
					t.Errorf("node %d, %s with the key %s leaks %s: %.300s", p.ID, a.What, name, leak, a.Body)
				}
				if a.Status == 200 && r.method == "DELETE" {
					leader.Put(strings.TrimPrefix(r.path, "/v1/kv/"), "value of the next one")
				}
				twin := strings.NewReplacer("other/1", "other/0", "orders/1", "orders/0", "nobody", "reader").Replace(r.path)
				if twin == r.path || a.Status != 401 && a.Status != 403 {
					continue
				}
				if b := r.send(holders[name], twin); withoutDate(b) != withoutDate(a) {
					t.Errorf("node %d, the key %s can probe for existence:\n%s: %s\n%s: %s", p.ID, name, a.What, withoutDate(a), b.What, withoutDate(b))
				}
			}
		}
	}
	writers := map[string]string{"": "scribe/audit/keys/alice", "alice": "", "admin": "", "writer": "", "writer-orders": "orders/",
		"operator": "scribe/audit/members/", ":filter": "~scribe-extract/"}
	for _, e := range leader.Replay() { // rejected requests wrote nothing
		own, writes := writers[e.Principal]
		if e.Op != "segment" && !(writes && strings.HasPrefix(e.DecodedKey(t), own)) {
			t.Errorf("%q has written %s", e.Principal, e.DecodedKey(t))
		}
	}
}

func (r *roleRow) send(s *e2e.Process, path string) *e2e.Response {
	s.T.Helper()
	headers := []string{"X-Request-Id", "matrix", "Content-Type", "application/json"}
	if strings.HasSuffix(path, "ndjson") {
		headers = append(headers, "Accept", "application/x-ndjson")
	}
	if r.method == "GET" {
		return s.Get(path, headers...)
	}
	return s.Do(r.method, path, []byte(r.body), headers...)
}

// withoutDate formats a response without its Date header.
func withoutDate(a *e2e.Response) string {
	header := maps.Clone(a.Header)
	header.Del("Date")
	return fmt.Sprint(a.Status, header, string(a.Body))
}

// findLeak describes anything in a response that the holder of the named key must not see.
func findLeak(k *e2e.Keyring, name string, a *e2e.Response) string {
	text := fmt.Sprint(a.Header) + string(a.Body)
	shows := func(parts ...string) bool {
		return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(text, part) })
	}
	role, own := strings.CutSuffix(name, "/")
	outside := own || role == "none" || role == "revoked" || role == "backup" || role == "expirer" || role == "operator"
	public := a.Status == 200 && (strings.HasSuffix(a.What, "/health") || strings.HasSuffix(a.What, "/readyz"))
	switch {
	case shows(k.Secrets...):
		return "a secret"
	case outside && shows("other/", "orders0", "min_key", "audit/keys"):
		return "keys outside its prefix"
	case outside && !own && shows("orders/"):
		return "keys"
	case (outside && !own || role == "auditor") && shows("value of"):
		return "values"
	case public && role != "operator" && role != "admin" && strings.Count(string(a.Body), `":`) > 4:
		return "health details"
	}
	return ""
}
