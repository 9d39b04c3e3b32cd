package privacy_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// A keyedLedger is a protected ledger, with the client of its admin.
type keyedLedger struct {
	*client.Client
	t      *testing.T
	server *nodetest.Server
	secret string
}

func newKeyedLedger(t *testing.T) *keyedLedger {
	t.Parallel()
	server := nodetest.Start(t, nodetest.ServerOptions{Archive: objstore.NewMem(objstore.MemOptions{})})
	l := &keyedLedger{Client: server.Client, t: t, server: server}
	l.secret = l.add(client.AccessKey{Name: "root", Role: "admin"}, client.DrawSecret())
	l.Client = server.Connect(client.Options{Key: l.secret})
	return l
}

func (l *keyedLedger) add(k client.AccessKey, secret string) string {
	_, err := l.AddKey(l.t.Context(), client.NewAccessKey{AccessKey: k, Secret: secret})
	testkit.NoError(l.t, err)
	return secret
}

func (l *keyedLedger) revoke(name string) { testkit.NoError(l.t, l.RevokeKey(l.t.Context(), name)) }

// send sends "METHOD target [body]", checks the status, and returns the body.
func (l *keyedLedger) send(secret string, status int, request string) string {
	l.t.Helper()
	r := nodetest.NewServerRequest(l.t, l.server.URL, secret, request, "Content-Type: application/json")
	response, err := (&http.Client{Transport: l.server.Transport}).Do(r)
	testkit.NoError(l.t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	testkit.NoError(l.t, err)
	if response.StatusCode != status {
		l.t.Fatalf("%.200s: got %d %.300s, want %d", request, response.StatusCode, body, status)
	}
	return string(body)
}

// A savedList is the only line of the list of a ledger without subjects.
type savedList struct {
	LedgerID    string              `json:"ledger_id"`
	Revocations []access.Revocation `json:"revocations"`
}

func (l *keyedLedger) list() (list savedList) {
	var text bytes.Buffer
	testkit.NoError(l.t, l.WriteErasureList(l.t.Context(), &text, client.ErasureListOptions{}))
	testkit.NoError(l.t, json.Unmarshal(text.Bytes(), &list))
	return list
}

func (l *keyedLedger) replay(status int, list savedList) string {
	l.t.Helper()
	body, err := json.Marshal(list)
	testkit.NoError(l.t, err)
	return l.send(l.secret, status, "POST /v1/admin/revocations "+string(body))
}

func hashOf(t *testing.T, secret string) access.Hash {
	hash, err := access.HashSecret(secret)
	testkit.NoError(t, err)
	return hash
}

func TestRevocationsSpanPages(t *testing.T) {
	l := newKeyedLedger(t)
	const rotations = 2100 // more than a page reads
	secrets := []string{l.add(client.AccessKey{Name: "app", Role: "reader"}, client.DrawSecret())}
	for range rotations {
		secrets = append(secrets, client.DrawSecret())
		_, err := l.RotateKey(t.Context(), "app", secrets[len(secrets)-1], time.Hour)
		testkit.NoError(t, err)
	}
	l.revoke("app")
	l.add(client.AccessKey{Name: "app", Role: "reader"}, client.DrawSecret())
	secrets = append(secrets, l.add(client.AccessKey{Name: "shop", Tenant: "shop"}, client.DrawSecret()))
	_, err := l.CloseTenant(t.Context(), "shop")
	testkit.NoError(t, err)

	want := []string{"tenant shop"}
	for _, secret := range secrets {
		want = append(want, fmt.Sprintf("secret %x", hashOf(t, secret)))
	}
	slices.Sort(want)
	check := func() {
		var got []string
		for _, r := range l.list().Revocations {
			if !r.IsRotation() {
				got = append(got, r.Target())
			}
		}
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Fatalf("got %d revocations, want each of %d once", len(got), len(want))
		}
	}

	if page := l.send(l.secret, 200, "GET /v1/admin/subjects"); !strings.Contains(page, `"next"`) {
		t.Fatal("one page has all revocations")
	}
	check()

	_, err = l.Seal(t.Context())
	testkit.NoError(t, err)
	tiered, err := l.Tier(t.Context(), true)
	if err != nil || len(tiered.Evicted) == 0 {
		t.Fatalf("evicted %v: %v", tiered.Evicted, err)
	}
	check()
}

func TestOnlyWholeListsHaveHashes(t *testing.T) {
	l := newKeyedLedger(t)
	tenant := l.add(client.AccessKey{Name: "shop", Tenant: "shop", ManageSubjects: true}, client.DrawSecret())
	backup := l.add(client.AccessKey{Name: "nightly", Role: "backup"}, client.DrawSecret())
	hash := fmt.Sprintf("%x", hashOf(t, l.add(client.AccessKey{Name: "leaver", Role: "reader"}, client.DrawSecret())))
	l.revoke("leaver")

	if page := l.send(backup, 200, "GET /v1/admin/subjects"); !strings.Contains(page, hash) || strings.Count(page, "sha256") != 1 {
		t.Errorf("the list must have the hash %s and no other: %s", hash, page)
	}
	for _, page := range []string{l.send(tenant, 200, "GET /v1/admin/subjects"), l.send(backup, 200, "GET /v1/admin/subjects?held=1")} {
		if strings.Contains(page, "leaver") || strings.Contains(page, "nightly") || !strings.Contains(page, `"partial":true`) {
			t.Errorf("a partial list: %s", page)
		}
	}
	l.send(tenant, 400, "GET /v1/admin/subjects?cursor=keys.9.false.a")
	l.send(backup, 400, "GET /v1/admin/subjects?cursor=keys.x")
}

func TestReplayLeavesCredentialsThatWereGrantedAgain(t *testing.T) {
	l := newKeyedLedger(t)
	secret := l.add(client.AccessKey{Name: "app", Role: "writer"}, client.DrawSecret())
	l.add(client.AccessKey{Name: "job", Role: "writer", Certificate: true}, "")
	l.revoke("app")
	l.revoke("job")
	l.add(client.AccessKey{Name: "renamed", Role: "reader"}, secret)
	l.add(client.AccessKey{Name: "job", Role: "reader", Certificate: true}, "")

	list := l.list()
	if got := l.replay(200, list); strings.Count(got, `"unchanged"`) != 2 {
		t.Fatalf("the ledger's own revocations: %s", got)
	}

	// These stand for later revocations, which the ledger has lost.
	for i := range list.Revocations {
		list.Revocations[i].Time = list.Revocations[i].Time.Add(time.Minute)
	}
	l.replay(200, list)
	keys, err := l.Keys(t.Context())
	if err != nil || len(keys) != 1 {
		t.Fatalf("got the access keys %v and %v, want only root", keys, err)
	}
}

func TestReplayNeverExtendsAnOverlap(t *testing.T) {
	l := newKeyedLedger(t)
	secret := l.add(client.AccessKey{Name: "app", Role: "reader"}, client.DrawSecret())
	list, now := l.list(), time.Now()

	for _, step := range []struct {
		overlap time.Duration
		status  int
	}{{time.Hour, 200}, {-time.Hour, 401}, {time.Hour, 401}} {
		list.Revocations = []access.Revocation{{Key: "app", Secret: hashOf(t, secret), Time: now, Expires: now.Add(step.overlap)}}
		if got := l.replay(200, list); !strings.Contains(got, `"needs_secret"`) {
			t.Errorf("an overlap of %v: %s", step.overlap, got)
		}
		l.send(secret, step.status, "GET /v1/range")
	}
}

func TestInvalidRevocationsChangeNothing(t *testing.T) {
	l := newKeyedLedger(t)
	secret := l.add(client.AccessKey{Name: "app", Role: "reader"}, client.DrawSecret())
	id, now := l.list().LedgerID, time.Now()
	valid := access.Revocation{Key: "app", Secret: hashOf(t, secret), Time: now}

	for _, invalid := range []access.Revocation{
		{Key: "app", Time: now},
		{Key: "app", Secret: valid.Secret},
		{Key: "app", Secret: valid.Secret, Certificate: true, Time: now},
		{Tenant: "shop", Time: now},
		{Tenant: "shop", Prefixes: []string{""}, Time: now},
	} {
		l.replay(400, savedList{id, []access.Revocation{valid, invalid}})
	}
	l.replay(400, savedList{"other", []access.Revocation{valid}})
	l.replay(400, savedList{id, slices.Repeat([]access.Revocation{valid}, access.MaxReplayedRevocations+1)})
	l.send(secret, 200, "GET /v1/range")

	l.replay(200, savedList{id, slices.Repeat([]access.Revocation{valid}, access.MaxReplayedRevocations)})
	l.send(secret, 401, "GET /v1/range")
}
