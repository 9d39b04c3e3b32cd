package httpapi_test

import (
	"encoding/base64"
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tlog"
)

func status(erased int, hold bool) string {
	return fmt.Sprintf(`"erased_through":%d,"destroyed_through":%[1]d,"hold":%t`, erased, hold)
}

func TestEraseAndHold(t *testing.T) {
	c := startNode(t)
	c.admin(404, "erase", "ann").has("subject_not_found")
	id := c.put("k", "v", "ann")
	for _, action := range []string{"describe", "erase", "hold"} {
		c.admin(404, action, "Ann").has("subject_not_found")
	}
	c.admin(200, "describe", "ann").has(id, status(0, false), `"live_keys":1`)
	c.admin(200, "hold", "ann").has(status(0, true))
	c.admin(409, "erase", "ann").has("legal_hold")
	c.want(404, "GET /v1/proof/erasure/"+id).has("subject_not_found")
	c.wantValue("k", "v", "ann")
	c.admin(200, "release", "ann").has(status(0, false))

	receipt := decode[struct {
		Receipt struct {
			Status, Proof string
			Salt          []byte
		}
	}](c, c.admin(200, "erase", "ann").has(status(1, false), `"subject":"ann"`, "scribe-erasure-receipt-v1").body).Receipt
	proof, err := tlog.ParseProof(receipt.Proof)
	testkit.NoError(t, err)
	record, err := tlog.ParseRecord(proof.Extra)
	testkit.NoError(t, err)
	named := erasure.NewSubjectID((*erasure.Salt)(receipt.Salt), "ann")
	if named.String() != id || string(record.Key) != string(erasure.StatusKey(named)) || receipt.Status != "{"+status(1, false)+"}" {
		t.Errorf("the receipt %+v does not prove the erasure of %s", receipt, id)
	}
	c.want(200, "GET /v1/proof/erasure/"+id).has(id, "verifier_key").lacks(`"subject"`, `"salt"`)
	c.admin(200, "describe", "ann").has(`"live_keys":0`)

	c.put("k", "again", "ann")
	c.want(200, `POST /v1/admin/subjects/erase {"subject_id":"`+id+`"}`).has(status(2, false)).lacks(`"salt"`)
	c.wantList("GET /v1/history/k?values=1", "k! k!")
	for _, body := range []string{``, `{}`, `{"subject":""}`, `{"subject":null}`, `{"name":"ann"}`, `{"subject_id":"ann"}`,
		`{"subject":"ann","subject_id":"` + id + `"}`, `{"subject":"ann","hold":true}`} {
		c.want(400, "POST /v1/admin/subjects/erase "+body)
	}
	c.want(400, "GET /v1/proof/erasure/ann")
}

func TestListAndReplay(t *testing.T) {
	c := startNode(t)
	id := c.put("k", "v", "ann")
	replay := `POST /v1/admin/subjects/replay {"subject_id":"%s","erased_through":%d,"hold":%t}`
	first, last := strings.Repeat("0", 32), strings.Repeat("f", 32)
	c.want(200, fmt.Sprintf(replay, first, 3, true)).has(status(3, true))
	c.want(200, fmt.Sprintf(replay, last, 0, true))
	for range 2 {
		c.want(200, fmt.Sprintf(replay, id, 1, false)).has(status(1, false))
	}
	c.want(410, "GET /v1/kv/k")
	c.want(400, fmt.Sprintf(replay, id, 1<<32-1, false))
	c.want(400, `POST /v1/admin/subjects/replay {"subject_id":"`+id+`"}`)

	c.want(200, "GET /v1/admin/subjects?limit=2").has(`{"subject_id":"`+first+`",`+status(3, true)+`,"seq":`, `"next":"`+id).lacks(last)
	c.want(200, "GET /v1/admin/subjects?limit=1&cursor="+id).has(last).lacks(`"next`, `"subject_id":"`+id)
	c.want(400, "GET /v1/admin/subjects?cursor=7")
}

func TestKeyStoreRoutes(t *testing.T) {
	c := startNode(t)
	c.want(404, "GET /v1/admin/keystore/backup").has("no key store")
	c.put("a", "one", "ann")
	c.put("b", "two", "ben")
	lines := strings.Fields(c.want(200, "GET /v1/admin/keystore/backup").has(`{"objects":3}` + "\n").body)
	c.admin(200, "erase", "ben")
	c.loseObjects("")

	c.want(200, "POST /v1/admin/keystore/restore ["+strings.Join(lines[:3], ",")+"]").has(`{"restored":2,"skipped":1}`)
	c.wantList("GET /v1/range?end=c", "a=one@ann b!")
	c.want(200, "POST /v1/admin/keystore/sweep").has(`{"live":1,"destroyed":0,"recorded":0,"held":0}`)
	c.want(409, "POST /v1/admin/keystore/rotate").has("send SIGHUP")
	c.loadMasterKeys(t, "E", "A")
	c.want(200, "POST /v1/admin/keystore/rotate").has(`{"version":2}`)
	for _, body := range []string{"[]", "{}", `[{"name":"../x"}]`, "[" + strings.Repeat("{},", 1000) + "{}]"} {
		c.want(400, "POST /v1/admin/keystore/restore "+body)
	}
}

func TestRolesAndPrefixes(t *testing.T) {
	const name = "ann@example.com"
	admin := startNode(t).as("root", "admin", "")
	writer := admin.as("writer", "writer", `,"prefixes":["z/"],"neighbor_proofs":true`)
	auditor := admin.as("auditor", "auditor", "")
	id := writer.put("z/1", "personal", name)
	admin.put("other", "foreign", name)
	writer.want(403, "PUT /v1/erasable/other v", of(name))
	writer.want(403, "GET /v1/kv/other?stored=1")
	writer.wantList("GET /v1/entries?subject_id="+id, "z/1=personal@"+name)
	writer.admin(403, "describe", name)

	for _, target := range []string{"range", "entries", "entries?stored=1", "history/z/1?values=1", "proof/latest/z/1?value=1"} {
		auditor.want(200, "GET /v1/"+target).lacks(name, "personal", `"salt"`, `"data"`, `"value_b64"`)
	}
	auditor.lines("/v1/watch?from=0&prefix=z/")().has(id).lacks(name, "personal", `"salt`)
	auditor.want(403, "GET /v1/kv/z/1?stored=1")

	admin.want(400, "POST /v1/admin/subjects/erase?subject="+name+" {}").lacks(name)
	admin.admin(200, "erase", name)
	auditor.wantList("GET /v1/range?subject_id="+id, "other! z/1!")
	writer.want(200, "GET /v1/proof/erasure/"+id)
	admin.want(200, "GET /v1/kv/scribe/audit/subjects/"+id).has(`"asked":"erase"`)
	admin.want(200, "GET /v1/entries?stored=1").has(system.ErasurePrincipal).lacks(name, "personal")
	if log := admin.log.String(); strings.Contains(log, name) || strings.Contains(log, "personal") || !strings.Contains(log, "About:"+id) {
		t.Errorf("the log must identify the subject only by its id:\n%s", log)
	}

	subjectID, err := erasure.ParseSubjectID(id)
	testkit.NoError(t, err)
	statusKey := url.PathEscape(string(erasure.StatusKey(subjectID)))
	admin.want(403, "PUT /v1/kv/"+statusKey)
	admin.want(404, "GET /v1/kv/"+statusKey)
	neighbors := decode[struct{ Segments []struct{ Records []string } }](writer, writer.want(200, "GET /v1/proof/range?prefix=z/").body)
	for _, segment := range neighbors.Segments {
		for _, text := range segment.Records {
			if record, _ := base64.StdEncoding.DecodeString(text); strings.Contains(string(record), system.StatusPrefix) {
				t.Error("a range proof reveals a status")
			}
		}
	}
}
