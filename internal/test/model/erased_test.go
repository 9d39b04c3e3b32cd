package model

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// The checks in this file assert that no route returns an erased person's data.

func (w *world) eraseAnySubject() {
	if readable := filter(w.oracle.all(), func(v *version) bool { return v.subject != "" && !v.isErased }); len(readable) > 0 {
		w.erase(pick(w.rand, readable).subject)
	}
}

func (w *world) erase(subject string) {
	w.logf("erase %s", subject)
	before := w.readObjects(w.server.keyStore)
	c := pick(w.rand, w.clients())
	o := client.EraseOptions{AcceptPlaintext: true} // A key's versions can have any subject, or none.
	receipt, err := c.EraseWithOptions(w.ctx, client.Subject{Name: subject}, o)
	if client.IsCode(err, client.CodeSubjectAmbiguous) {
		// In the model, a name is one person under the prefixes of all writers.
		o.AllPrefixes = true
		receipt, err = c.EraseWithOptions(w.ctx, client.Subject{Name: subject}, o)
	}
	w.must(err)
	after := w.readObjects(w.server.keyStore)
	destroyed := filter(before, func(object string) bool { return !slices.Contains(after, object) })
	if w.destroyed = append(w.destroyed, destroyed...); len(destroyed) == 0 {
		w.t.Fatal("the erasure has destroyed no key")
	}
	for _, v := range w.oracle.all() {
		if v.subject == subject && !v.isErased {
			v.isErased, w.erased = true, append(w.erased, v.secret)
			w.reach("erased an inherited subject", v.isInherited)
			w.reach("erased an evicted value", v.wasEvicted)
		}
	}
	w.checkOffline(func(key string) error {
		_, err := client.CheckErasureReceipt(receipt.JSON(), key)
		return err
	})
	w.checkNoRouteLeaks(w.server)
}

// isTransient reports whether a node may replace or delete an object at any time.
func isTransient(key string) bool {
	return key == objstore.OwnerName || strings.HasPrefix(key, objstore.ScratchPrefix) || strings.HasPrefix(key, "probes/")
}

// readObjects returns the contents of a store's objects, except for the transient ones.
func (w *world) readObjects(store objstore.Store) (contents []string) {
	for page, err := range objstore.Pages(w.ctx, store, "", "") {
		w.must(err)
		for _, o := range page.Objects {
			if !isTransient(o.Key) {
				data, _, err := objstore.ReadAll(w.ctx, store, o.Key, 1<<30)
				w.must(err)
				contents = append(contents, string(data))
			}
		}
	}
	return contents
}

// checkNoKeyRemains checks that a store has no destroyed key. No response would reveal one, because a
// node does not use a key once the ledger records its erasure.
func (w *world) checkNoKeyRemains(store objstore.Store) {
	for _, object := range w.readObjects(store) {
		if slices.Contains(w.destroyed, object) {
			w.t.Fatalf("%s has a key that an erasure has destroyed", store.Name())
		}
	}
}

// routeQueries has the queries with which a route is requested, besides the empty one.
var routeQueries = map[string][]string{
	"/v1/kv/{key}":           {"seq={seq}", "seq={seq}&proof=1", "seq={seq}&stored=1", "as_of_seq={seq}"},
	"/{key}":                 {"seq={seq}"},
	"/verify/{key}":          {"seq={seq}"},
	"/v1/history/{key}":      {"values=1"},
	"/v1/range":              {"as_of_seq={seq}", "json=1", "index_rows=1", "where=customer:1"},
	"/v1/entries":            {"stored=1&index_rows=1", "json=1"},
	"/v1/watch":              {"from=0&erasures=1", "from=0&stored=1&index_rows=1"},
	"/v1/index/{name}":       {"history=1"},
	"/v1/proof/latest/{key}": {"value=1"},
	"/v1/proof/evidence":     {"prefix=t&partial_prefix=1&values=1&neighbors=1", "prefix=t&partial_prefix=1&values=1&history=1&neighbors=1"},
	"/v1/proof/index/{name}": {"values=1&history=1&supplement=1"},
}

// skippedRoutes profile the process, or concern other members.
var skippedRoutes = []string{"/v1/admin/debug/{part}", "/cluster/relay/{target}", "/v1/admin/tail/{cluster}"}

var getRoute = regexp.MustCompile(`(?m)^  (/\S*):\n(?:    .*\n)*?    get:`)

// drawTargets returns requests for every GET route of the OpenAPI document, about one erased version.
func (w *world) drawTargets(s *server) (targets []string) {
	v, index := &version{key: w.config.keys[0]}, "none"
	if erased := filter(w.oracle.all(), func(v *version) bool { return v.isErased }); len(erased) > 0 {
		v = pick(w.rand, erased)
	}
	if len(w.indexes) > 0 {
		index = pick(w.rand, w.indexes).Name
	}
	fill := strings.NewReplacer("{key}", url.PathEscape(v.key), "{seq}", fmt.Sprint(v.seq), "{name}", index)
	for _, match := range getRoute.FindAllStringSubmatch(w.fetch(s, "/v1/openapi.yaml"), -1) {
		if route := match[1]; !slices.Contains(skippedRoutes, route) {
			for _, query := range append([]string{""}, routeQueries[route]...) {
				targets = append(targets, fill.Replace(route+"?"+query))
			}
		}
	}
	return targets
}

// checkNoRouteLeaks searches the responses of s, and its log, for the erased secrets, and for the
// names of subjects that have no readable value. It must find all other secrets, which shows that the
// search works.
func (w *world) checkNoRouteLeaks(s *server) {
	if len(w.erased) == 0 {
		return
	}
	w.checkNoKeyRemains(s.keyStore)
	texts := map[string]string{"the log": s.log.String()}
	for _, target := range w.drawTargets(s) {
		texts[target] = w.fetch(s, target)
	}
	many, err := w.connect(s).GetMany(w.ctx, w.config.keys, client.GetOptions{})
	w.must(err)
	for _, v := range many.Values {
		if v != nil {
			texts["/v1/get"] += string(v.Data)
		}
	}
	found := map[string]string{}
	for source, text := range texts {
		for _, secret := range findSecrets(text) {
			found[secret] = source
		}
	}
	forgotten := filter(w.config.subjects, func(name string) bool {
		return !slices.ContainsFunc(w.oracle.all(), func(v *version) bool { return v.subject == name && !v.isErased })
	})
	for _, secret := range slices.Concat(w.erased, forgotten) {
		if source, ok := found[secret]; ok {
			w.t.Fatalf("%.100s has the erased %s", source, secret)
		}
	}
	for _, v := range w.oracle.all() {
		if !v.isDelete && !v.isErased && found[v.secret] == "" {
			w.t.Fatalf("no route returns %v", v.result())
		}
	}
}

// secretOf returns a text that findSecrets recognizes.
func secretOf(id any) string { return fmt.Sprintf("secret-%v-of-a-person", id) }

var secretPattern = regexp.MustCompile(secretOf(`\w+`))

// findSecrets returns the secrets in text, also under any number of layers of base64.
func findSecrets(text string) []string {
	secrets := secretPattern.FindAllString(text, -1)
	for word := range strings.FieldsFuncSeq(text, func(r rune) bool {
		return !('a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9' || r == '+' || r == '/')
	}) {
		for skip := 0; skip < 4 && len(word) >= 24; skip++ {
			decoded, _ := base64.RawStdEncoding.DecodeString(word[skip:]) // as much as is valid
			secrets = append(secrets, findSecrets(string(decoded))...)
		}
	}
	return secrets
}

// fetch returns the headers and the body of a response, whatever its status. It ends a watch after a
// second of virtual time, which passes only once the server has nothing left to send.
func (w *world) fetch(s *server, target string) string {
	ctx, cancel := context.WithCancel(w.ctx)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, serverURL+target, nil)
	w.must(err)
	if w.adminKey != "" {
		request.Header.Set("Authorization", "Bearer "+w.adminKey)
	}
	response, err := s.RoundTrip(request)
	w.must(err)
	defer response.Body.Close()
	defer time.AfterFunc(time.Second, cancel).Stop()
	body, err := io.ReadAll(response.Body)
	if ctx.Err() == nil {
		w.must(err)
	}
	return fmt.Sprintln(response.Header) + string(body)
}
