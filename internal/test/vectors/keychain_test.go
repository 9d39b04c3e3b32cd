package vectors

import "strings"

// keyChainVectors adds files whose checkpoint a successor of ledgerKey has signed. file returns the
// file of l with the given note, which names the key by.
func keyChainVectors(s *suite, request object, l *ledger, want object, file func(note string, by *signer) any) {
	s.rule = "Key chain"
	first, second, third := ledgerKey, secondKey, thirdKey
	chained := func(by *signer, changes ...string) any {
		return file(l.signedBy(by)+"— "+origin+" "+b64("keys"+strings.Join(changes, "\x00"))+"\n", by)
	}
	founding := signNote(keyChange(0, "founded", first.verifier), first)
	replace := keyChange(1, "replaced", second.verifier, first.until(past))
	rotation, again := signNote(replace, first, second), signNote(keyChange(2, "replaced", third.verifier), second, third)
	s.accept("chain of one rotation", request, chained(second, founding, rotation), want)
	s.accept("chain of two rotations", request, chained(third, founding, rotation, again), want)
	s.accept("chain from a key in its middle", request, chained(third, founding, rotation, again), want).trusting(second)
	s.accept("chain and the key of the signer", request, chained(second, founding, rotation), want).trusting(second)
	s.accept("chain with malformed changes", request, chained(second, "", "\xff", rotation), want)
	markInconclusive(s.reject("chain from another key", request, chained(second, founding, rotation), untrusted)).trusting(otherKey)
	markInconclusive(s.reject("file from before a rotation", request, file(l.checkpoint(), first), "NOT verified")).trusting(second)
	markInconclusive(s.reject("chain that ends before the trusted key", request, chained(second, founding, rotation), untrusted)).trusting(third)
	markInconclusive(s.reject("file from after a lost key", request, file(l.signedBy(second), second), untrusted))
	s.reject("another key and another root", request, file(signNote(checkpointText(origin, l.size(), otherHash), second), second), "invalid proof")
	s.reject("chain without a signature", request, file(l.unsigned()+"\n— "+origin+" "+b64("keys"+rotation)+"\n", second), untrusted).trusting(third)
	s.reject("chain backwards", request, chained(first, founding, rotation), untrusted).trusting(second)
	s.reject("chain with a gap", request, chained(third, founding, again), untrusted)
	s.reject("chain that only lists the trusted key", request, chained(second, founding, signNote(replace, second)), untrusted)
	s.reject("chain that retires the signer", request, chained(second, founding, rotation, again), untrusted)
	s.reject("chain that lets the signer expire", request, chained(second, rotation,
		signNote(keyChange(2, "replaced", third.verifier, second.until("9999-01-01T00:00:00.000000Z")), second, third)), untrusted)
	s.reject("chain that continues from a retired key", request, chained(third, rotation,
		signNote(keyChange(2, "replaced", third.verifier), first, third)), untrusted)
	restoreVectors(s, request, l, want, file)
}

// restoreVectors adds files that a restore separates from the trusted key.
func restoreVectors(s *suite, request object, l *ledger, want object, file func(note string, by *signer) any) {
	s.rule = "Restored ledger"
	const cause = "a restore"
	restored, sibling := newSigner(origin+"/5fd40c1e", "restored"), newSigner(origin+"/0badc0de", "sibling")
	markInconclusive(s.reject("file from before a restore", request, file(l.checkpoint(), ledgerKey), cause)).trusting(restored)
	l.restores = strings.TrimPrefix(restored.name, origin)
	defer func() { l.restores = "" }()
	later := file(l.signedBy(restored), restored)
	if document, ok := later.(object); ok && want["id"] != nil {
		want = want.with("id", document["id"])
	}
	s.accept("file from after a restore, with the new key", request, later, want.with("checkpoint.origin", restored.name)).trusting(restored)
	markInconclusive(s.reject("file from after a restore", request, later, cause))
	markInconclusive(s.reject("file from another restore", request, later, cause)).trusting(sibling)
	s.reject("restored ledger and the key of another ledger", request, later, untrusted).trusting(newSigner(origin+"2", "other"))
	markInconclusive(s.reject("restored ledger and another key of its origin", request, later, untrusted)).trusting(ledgerKey, newSigner(restored.name, "other"))
	s.reject("restored ledger without a signature", request, file(checkpointText(restored.name, l.size(), l.root()), restored), "signed")
	s.reject("restored ledger with another root", request, file(signNote(checkpointText(restored.name, l.size(), otherHash), restored), restored), "invalid proof")
}

func markInconclusive(v *vector) *vector {
	v.Inconclusive = true
	return v
}

// withSigner returns a function for keyChainVectors that replaces the checkpoint of a document.
func withSigner(document func() object) func(string, *signer) any {
	return func(note string, by *signer) any {
		return document().with("checkpoint", note).with("verifier_key", by.verifier)
	}
}
