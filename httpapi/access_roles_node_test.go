package httpapi_test

import (
	"encoding/base64"
	"iter"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

const (
	// personalData is a field of an encrypted value that no index has.
	personalData  = "Ann-Lee"
	personalValue = `{"customer":"a","n":1,"name":"` + personalData + `"}`
	// cannotDecrypt is part of the rejection of a request that needs a plaintext.
	cannotDecrypt = "not allowed to decrypt"
)

// startWithConfirmer starts a node with an index in clear over a plain, an encrypted and an erased
// value, and one more encrypted value that is too large for a proof. It returns an admin, a
// confirmer, and the id of the subject that is not erased.
func startWithConfirmer(t *testing.T) (root, confirmer *caller, subjectID string) {
	anonymous := startNode(t)
	definition := byCustomer()
	definition.Clear = []string{"customer"}
	anonymous.awaitIndex(anonymous.connect(client.Options{}, nil).AddIndex(t.Context(), definition))
	root = anonymous.as("root", "admin", "")
	root.want(201, `PUT /v1/kv/t/plain {"customer":"b","n":2}`)
	subjectID = root.put("t/secret", personalValue, "ann")
	root.put("t/erased", `{"customer":"c","n":3}`, "eve")
	root.put("large", strings.Repeat(personalData, 200_000), "ann")
	root.admin(200, "erase", "eve")
	return root, root.as("audit", "confirmer", ""), subjectID
}

// lacksPlaintext checks that a response has nothing that only a decryption yields.
func (r reply) lacksPlaintext() reply {
	r.t.Helper()
	r.hasHeader("X-Scribe-Subject", "").hasHeader("X-Scribe-Salt", "")
	return r.lacks(personalData, base64.StdEncoding.EncodeToString([]byte(personalValue)), `"salt"`, `"ann"`)
}

func TestConfirmerCannotDecryptOnAnyRoute(t *testing.T) {
	root, confirmer, id := startWithConfirmer(t)
	needPlaintext := []string{
		"GET /v1/kv/t/secret",
		"GET /t%2Fsecret",
		"GET /v1/kv/t/secret?consistency=stale",
		"GET /v1/kv/large",
		`POST /v1/get {"keys":["t/plain","t/secret"]}`,
		"GET /v1/history/t/secret?values=1",
		"GET /v1/history/large?json=1",
		"GET /v1/range?prefix=t/",
		"GET /v1/entries?prefix=t/",
		"GET /v1/index/i?eq=a",
		`POST /v1/subjects/records {"subject_id":"` + id + `"}`,
		"GET /v1/proof/evidence?neighbors=1&prefix=t/&values=1",
		"GET /v1/proof/evidence?prefix=t/&values=1&extract=1",
	}
	// A filter must fail in the same way for a right and a wrong guess.
	for _, guess := range []string{personalData, "Bob"} {
		for _, list := range []string{"/v1/range?prefix=t/", "/v1/entries?prefix=t/", "/v1/index/i?eq=a"} {
			needPlaintext = append(needPlaintext,
				"GET "+list+"&keys_only=1&where=name:"+guess,
				"GET "+list+"&keys_only=1&filter=name==%22"+guess+"%22")
		}
	}
	needNoPlaintext := []string{
		"GET /v1/kv/t/secret?stored=1",
		"GET /v1/entries?stored=1&index_rows=1",
		"GET /v1/history/t/secret",
		"GET /v1/range?keys_only=1",
		"GET /v1/index/i?eq=a&keys_only=1",
		`POST /v1/subjects/records?keys_only=1 {"subject_id":"` + id + `"}`,
		"GET /verify/t/secret",
		"GET /v1/proof/latest/t/secret?value=1",
		"GET /v1/proof/history/t/secret",
		"GET /v1/proof/range?prefix=t/",
		"GET /v1/proof/index/i?eq=a",
		"GET /v1/proof/evidence?neighbors=1&prefix=t/",
	}
	for _, move := range []string{"scrub", "seal", "tier?evict=1"} {
		root.want(200, "POST /v1/admin/"+move)
		for _, request := range needPlaintext {
			root.want(200, request) // This also caches the subject's key.
			for _, accept := range []string{"Accept: */*", acceptsLines} {
				confirmer.want(403, request, accept).has(cannotDecrypt).lacksPlaintext()
			}
		}
		for _, request := range needNoPlaintext {
			confirmer.want(200, request).lacksPlaintext()
		}
		for _, header := range []string{"If-None-Match: *", `If-Match: "0"`, "Range: bytes=0-3", "Range: bytes=999-"} {
			confirmer.want(403, "GET /v1/kv/t/secret", header).hasHeader("Repr-Digest", "")
			confirmer.want(403, "HEAD /v1/kv/t/secret", header).hasHeader("Repr-Digest", "").lacksPlaintext()
		}
		confirmer.want(200, "GET /v1/watch?from=0&prefix=t/s", acceptsLines).has(`"status":403`, cannotDecrypt).lacksPlaintext()
		confirmer.want(403, `POST /v1/subjects/records?keys_only=1 {"subject":"ann"}`)

		confirmer.wantValue("t/plain", `{"customer":"b","n":2}`, "")
		confirmer.want(410, "GET /v1/kv/t/erased")
		confirmer.wantList("GET /v1/range?prefix=t/&end=t/s", `t/erased! t/plain={"customer":"b","n":2}`)
		stored := confirmer.want(200, "GET /v1/kv/t/secret?stored=1")
		if !erasure.IsEnvelope(stored.Get("Content-Type")) {
			t.Errorf("the stored bytes have the content type %q", stored.Get("Content-Type"))
		}
	}
}

// firstError returns the error that ends a list, or nil.
func firstError(list iter.Seq2[*client.Entry, error]) error {
	for _, err := range list {
		if err != nil {
			return err
		}
	}
	return nil
}

// The client uses the binary routes, and with verifier keys the proofs that carry values.
func TestConfirmersClientGetsARejection(t *testing.T) {
	root, confirmer, _ := startWithConfirmer(t)
	ctx, verifiers := t.Context(), root.verifiers()
	for name, options := range map[string]client.Options{
		"plain":          {},
		"state proofs":   {Verifiers: verifiers},
		"signed answers": {Verifiers: verifiers, SignedAnswers: true},
	} {
		options.Key = confirmer.secret
		c := confirmer.connect(options, nil)
		wantRejection := func(read string, err error) {
			t.Helper()
			if !client.IsCode(err, client.CodeForbidden) || client.Refused(err) {
				t.Errorf("%s, %s: got %v, want a rejection that accuses no server", name, read, err)
			}
		}
		_, err := c.Get(ctx, "t/secret", client.GetOptions{})
		wantRejection("get", err)
		_, err = c.GetMany(ctx, []string{"t/plain", "t/secret"}, client.GetOptions{})
		wantRejection("get many", err)
		wantRejection("range", firstError(c.Range(ctx, client.RangeOptions{Prefix: "t/"})))
		wantRejection("entries", firstError(c.Entries(ctx, client.EntriesOptions{})))
		wantRejection("query", firstError(c.Query(ctx, "i", client.QueryOptions{Eq: []string{"a"}})))
		wantRejection("watch", firstError(c.Watch(ctx, client.WatchOptions{From: new(uint64)})))

		_, err = c.Get(ctx, "t/plain", client.GetOptions{})
		testkit.NoError(t, err)
		testkit.NoError(t, firstError(c.Range(ctx, client.RangeOptions{Prefix: "t/", KeysOnly: true})))
	}
}

func TestJobRolesCoverTheWholeLedger(t *testing.T) {
	root := startNode(t).as("root", "admin", "")
	signup := root.as("signup", "provisioner", "")
	signup.want(201, `POST /v1/admin/tenants {"name":"acme"}`)
	for _, role := range []string{"confirmer", "backup", "expirer", "monitor"} {
		request := `POST /v1/admin/keys {"name":"job","role":"` + role + `"`
		root.want(400, request+`,"prefixes":["a/"]}`).has("applies to the whole ledger")
		for _, option := range []string{`"tenant":"acme"`, `"manage_subjects":true`, `"append_only":true`, `"neighbor_proofs":true`} {
			root.want(400, request+","+option+"}")
		}
		signup.want(403, request+"}")
		signup.want(400, request+`,"tenant":"acme"}`)
	}
}
