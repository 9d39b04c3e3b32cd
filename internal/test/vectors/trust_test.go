package vectors

import (
	"fmt"
	"slices"
	"strings"
)

// The time at which the trust vectors are evaluated, and expiry times around it.
const (
	now     = "2027-06-01T00:00:00.000000Z"
	past    = "2027-05-01T00:00:00.000000Z"
	future  = "2027-07-01T00:00:00.000000Z"
	further = "2027-08-01T00:00:00.000000Z"
)

var (
	secondKey   = newSigner(origin, "second")
	thirdKey    = newSigner(origin, "third")
	failoverKey = newSigner(origin+"/5fd4a1b2", "failover")
)

// keyChange returns the text of a key change. Each key is a line without its first word.
func keyChange(after int, reason string, keys ...string) string {
	name, _, _ := strings.Cut(keys[0], "+")
	return fmt.Sprintf("scribe ledger keys, version 1\norigin %s\nafter %d\ncluster 5fd4a1b2\nreason %s\nkey %s\n",
		name, after, reason, strings.Join(keys, "\nkey "))
}

func (k *signer) until(expiry string) string { return k.verifier + " until " + expiry }

// failover returns the text of the statement that ends the origin at t.
func failover(t *tree) string { return failoverTo(failoverKey, t) }

func failoverTo(k *signer, t *tree) string {
	return keyChange(1, fmt.Sprintf("restored\nformer %s %d\nends %s", origin, t.size(), t.root()), k.verifier)
}

// signedBy returns the checkpoint of t under the origin of k.
func (t *tree) signedBy(k *signer) string {
	return signNote(checkpointText(k.name, t.size(), t.root()), k)
}

func (t *tree) trustResult(by *signer, trusted ...*signer) object {
	keys := listOf(trusted, func(k *signer) string { return k.verifier })
	slices.SortFunc(keys, func(a, b any) int { return strings.Compare(a.(string), b.(string)) })
	return t.result(object{"trusted": keys}).with("checkpoint.origin", by.name)
}

func trustRequest(changes ...any) object {
	return object{"now": now, "changes": append([]any{}, changes...)}
}

func trustVectors(s *suite) {
	l := sample()
	accept := func(name string, by *signer, trusted []*signer, changes ...any) *vector {
		return s.accept(name, trustRequest(changes...), l.signedBy(by), l.trustResult(by, trusted...))
	}
	reject := func(name string, by *signer, changes ...any) *vector {
		return s.reject(name, trustRequest(changes...), l.signedBy(by), untrusted)
	}
	first, second, third := ledgerKey, secondKey, thirdKey
	replace := keyChange(1, "replaced", second.verifier)
	rotation := signNote(replace, first, second)
	overlap := func(expiry string) string {
		return signNote(keyChange(1, "replaced", second.verifier, first.until(expiry)), first, second)
	}
	again := func(keys ...string) string {
		return signNote(keyChange(2, "replaced", append([]string{third.verifier}, keys...)...), second, third)
	}
	s.rule = "Keys: rotation"
	accept("no changes", first, []*signer{first})
	accept("founding change", first, []*signer{first}, signNote(keyChange(0, "founded", first.verifier), first))
	accept("rotation", second, []*signer{second}, rotation)
	accept("two rotations", third, []*signer{third}, rotation, again())
	accept("old key during the overlap", first, []*signer{first, second}, overlap(future))
	accept("new key after the overlap", second, []*signer{second}, overlap(past))
	accept("rotation from before the given key", second, []*signer{second}, overlap(future)).trusting(second)
	accept("malformed changes are ignored", second, []*signer{second}, "", "text\n\n— a b\n", rotation)
	accept("unendorsed changes are ignored", first, []*signer{first}, signNote(replace, second))
	reject("retired key", first, rotation)
	reject("retired key that was also given", first, rotation).trusting(first, second)
	reject("old key after the overlap", first, overlap(past))
	reject("old key at its expiry", first, overlap(now))
	reject("no change leads to the key", second)
	reject("change is not signed by the old key", second, signNote(replace, second))
	reject("change is not signed by the new key", second, signNote(replace, first))
	reject("change is signed by an unknown key", second, signNote(replace, otherKey, second))
	reject("change has an invalid signature of the old key", second, signNote(replace, second)+first.line("other"))
	reject("change has an invalid signature of the new key", second, signNote(replace, first)+second.line("other"))
	reject("change keeps its signer without an expiry", second, signNote(keyChange(1, "replaced", second.verifier, first.verifier), first, second))
	takeover := signNote(keyChange(2, "replaced", third.verifier), first, third)
	reject("change is signed by an expiring key", third, overlap(future), takeover)
	reject("change is signed by a retired key", third, rotation, takeover)
	reject("second rotation without the first", third, again())
	reject("expiring key that a change omits", first, overlap(future), again())
	reject("expiry moved later", first, overlap(past), again(first.until(further)))
	reject("expiry removed", first, overlap(past), again(first.verifier))
	reject("expiry moved earlier", first, overlap(future), again(first.until(past)))
	reject("expiring key that was never trusted", otherKey, signNote(keyChange(1, "replaced", second.verifier, otherKey.until(future)), first, second))
	reject("rotation to another origin", failoverKey, signNote(keyChange(1, "replaced", failoverKey.verifier), first, failoverKey))
	reject("key of another origin in a change", witnessKey, signNote(keyChange(1, "replaced", second.verifier, witnessKey.verifier), first, second))
	for _, c := range []struct{ name, old, new string }{
		{"another version", "version 1", "version 2"},
		{"an unknown line", "\nkey ", "\nscope reads\nkey "},
		{"an unknown reason", "replaced", "borrowed"},
		{"a leading zero", "after 1", "after 01"},
		{"a count plus 2^64", "after 1", fmt.Sprint("after ", plus2To64(1))},
		{"a control character", "cluster 5", "cluster \x01"},
		{"a cluster id of 65 bytes", "cluster 5fd4a1b2", "cluster " + strings.Repeat("c", 65)},
		{"no key", "key " + second.verifier + "\n", ""},
		{"lines out of order", "after 1\ncluster 5fd4a1b2\n", "cluster 5fd4a1b2\nafter 1\n"},
		{"a key twice", "\nkey ", "\nkey " + second.verifier + "\nkey "},
	} {
		reject("change with "+c.name, second, signNote(replaceOnce(replace, c.old, c.new), first, second))
	}
	for _, expiry := range []string{"2027-07-01T00:00:00Z", "2027-07-01T00:00:00.000000+00:00", "2027-07-01T00:00:00,000000Z",
		"1970-01-01T00:00:00.000000Z", "1969-12-31T23:59:59.999999Z"} {
		reject("change with the expiry "+expiry, second, overlap(expiry))
	}
	unknown := second.withAlgorithm(2)
	reject("change to a key of another algorithm", unknown, signNote(keyChange(1, "replaced", unknown.verifier), first, unknown))

	s.rule = "Keys: lost key, restore"
	reject("lost key", second, signNote(keyChange(1, "lost", second.verifier), second))
	restore := keyChange(1, fmt.Sprintf("restored\nformer %s 7", origin), failoverKey.verifier)
	reject("restore", failoverKey, signNote(restore, first, failoverKey))
	accept("restore with the new key given", failoverKey, []*signer{failoverKey}, signNote(restore, failoverKey)).trusting(failoverKey)

	s.rule = "Keys: failover"
	end := l.prefix(7)
	statement := signNote(failover(end), first, failoverKey)
	accept("failover", failoverKey, []*signer{failoverKey}, statement)
	s.accept("former origin up to its end", trustRequest(statement), end.checkpoint(), end.trustResult(first, failoverKey))
	s.reject("former origin beyond its end", trustRequest(statement), l.prefix(8).checkpoint(), "a failover ended that origin at 7")
	s.reject("second statement moves the end", trustRequest(statement, signNote(failover(&l.tree), first, failoverKey)), l.checkpoint(),
		"a failover ended that origin at 7")
	reject("failover with another reason", failoverKey, signNote(replaceOnce(failover(end), "restored", "replaced"), first, failoverKey))
	reject("failover is not signed by the former key", failoverKey, signNote(failover(end), failoverKey))
	reject("failover is signed by an expiring key", failoverKey, overlap(future), statement)
	reject("failover is signed by the key of another origin", failoverKey, signNote(failover(end), witnessKey, failoverKey)).trusting(first, witnessKey)
	reject("failover at a size plus 2^64", failoverKey,
		signNote(replaceOnce(failover(end), " 7\n", fmt.Sprintf(" %d\n", plus2To64(7))), first, failoverKey))
	reject("failover with a root of zeros", failoverKey,
		signNote(replaceOnce(failover(end), end.root().String(), strings.Repeat("0", 64)), first, failoverKey))
	toItself := func(t *tree) string { return signNote(failoverTo(second, t), first, second) }
	reject("failover to the former origin", second, toItself(&l.tree))
	accept("failover to the former origin is ignored", first, []*signer{first}, toItself(end))

	// A statement that only the new origin has signed sets the end, but leaves the former key
	// trusted. That key can then sign a second statement.
	endorsed := signNote(failover(end), failoverKey)
	next, sibling := newSigner(failoverKey.name, "next"), newSigner(origin+"/77e0c3d9", "sibling")
	accept("second statement agrees", next, []*signer{failoverKey, next}, endorsed,
		signNote(failoverTo(next, end), first, next)).trusting(first, failoverKey)
	contradict := func(name string, by *signer, text string) {
		reject("second statement has another "+name, by, endorsed, signNote(text, first, by)).trusting(first, failoverKey)
	}
	contradict("size", next, replaceOnce(failoverTo(next, end), " 7\n", " 8\n"))
	contradict("root", next, failoverTo(next, fork(2).prefix(7)))
	contradict("successor", sibling, failoverTo(sibling, end))

	stateVectors(s, l, overlap)
}
