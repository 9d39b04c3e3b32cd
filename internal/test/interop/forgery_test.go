package interop

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"filippo.io/torchwood"
	"golang.org/x/mod/sumdb/tlog"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// testEveryByte changes each byte of 100 proofs, both as /verify responses and as tlog-proofs.
func (l *ledger) testEveryByte(t *testing.T) {
	random, j := rand.New(rand.NewPCG(4, 4)), l.newVerifierSet(t, l.key)
	changes := 0
	for i := range scaled(100) {
		a := l.node(i).prove(t, l.written[random.IntN(len(l.written))])
		changes += j.changeBinary(t, a, random) + j.changeCheckpoint(t, a, random) + j.changePortable(t, a, random)
		j.accepts(t, a)
	}
	t.Logf("%d changes were rejected", changes)
}

// changeBinary changes the record and the paths in both trees.
func (j *verifierSet) changeBinary(t *testing.T, a *verifyResponse, random *rand.Rand) (changes int) {
	_, parts := convert(a.Ledger.Proof)
	if a.Segment != nil {
		_, more := convert(a.Segment.Proof)
		parts = append(parts, more...)
	}
	for p, part := range append(parts, a.Record) {
		for i := range part {
			bit := byte(1) << random.IntN(8)
			part[i] ^= bit
			forged := *a
			forged.Leaf = hexHash(tlog.RecordHash(a.Record)) // A forger would update the leaf hash too.
			j.rejects(t, &forged, fmt.Sprintf("byte %d of part %d", i, p))
			part[i] ^= bit
			changes++
		}
	}
	return changes
}

func (j *verifierSet) changeCheckpoint(t *testing.T, a *verifyResponse, random *rand.Rand) int {
	forged := *a
	return changeText(a.Ledger.Checkpoint, random, func(text string, padding bool) {
		if forged.Ledger.Checkpoint = text; !padding {
			j.rejects(t, &forged, text)
		} else if err := j.checkWithClient(t, &forged); !client.Refused(err) {
			t.Fatalf("client error = %v for\n%s", err, text)
		}
	})
}

func (j *verifierSet) changePortable(t *testing.T, a *verifyResponse, random *rand.Rand) int {
	seq := uint64(a.Seq)
	evidence, err := j.client.Verify(t.Context(), a.Key, client.VerifyOptions{Seq: &seq})
	testkit.NoError(t, err)
	portable, err := evidence.Portable()
	testkit.NoError(t, err)
	_, err = verifyPortable(j.key.signed, portable)
	testkit.NoError(t, err)
	_, err = client.CheckPortable(portable, j.key.public)
	testkit.NoError(t, err)
	return changeText(portable, random, func(text string, padding bool) {
		_, theirs := verifyPortable(j.key.signed, text)
		_, ours := client.CheckPortable(text, j.key.public)
		// A changed digit in the header names a later version of the format, which the client cannot judge.
		namesLaterVersion := errors.Is(ours, client.ErrClientTooOld) && !strings.HasPrefix(text, "c2sp.org/tlog-proof@v1\n")
		isRejected := client.Refused(ours) || isUnknownKey(ours) || namesLaterVersion
		if theirs == nil && !padding || !isRejected {
			t.Fatalf("torchwood error = %v, client error = %v for\n%s", theirs, ours, text)
		}
	})
}

// isUnknownKey reports whether err rejects a proof only because its signature has another key ID.
func isUnknownKey(err error) bool {
	return errors.As(err, new(*client.UnsignedError)) && errors.Is(err, client.ErrInconclusive)
}

// changeText calls try with each byte of a text changed, and returns the number of calls.
//
// The last digit of padded base64 has unused bits. The third-party tools ignore them, but the
// ledger's client must not. That digit is therefore changed twice: in a significant bit and, with
// padding set, in an unused one.
func changeText(text string, random *rand.Rand, try func(text string, padding bool)) (changes int) {
	const digits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
	for i := range len(text) {
		set := func(b byte, padding bool) {
			try(text[:i]+string([]byte{b})+text[i+1:], padding)
			changes++
		}
		if digit := strings.IndexByte(digits, text[i]); digit >= 0 && strings.HasPrefix(text[i+1:], "=") {
			set(digits[digit^32], false)
			set(digits[digit^1], true)
		} else {
			set(text[i]^1<<random.IntN(8), false)
		}
	}
	return changes
}

// testSubstitutions combines genuine parts of different proofs.
func (l *ledger) testSubstitutions(t *testing.T) {
	n, j := l.node(1), l.newVerifierSet(t, l.key)
	e := l.written[1000+l.written[1000].seq%2] // a left leaf
	genuine, elsewhere := n.prove(t, e), n.prove(t, l.written[30_001])
	j.accepts(t, genuine)
	l.newVerifierSet(t, newKey(t)).rejects(t, genuine, "another ledger's key")
	l.awaitCheckpoint(t, genuine.Ledger.Size, l.key.signed)
	later := n.prove(t, e)

	for what, forge := range map[string]func(a *verifyResponse){
		"a node as a leaf": func(a *verifyResponse) {
			a.Record = slices.Concat(a.Leaf[:], a.Ledger.Proof[0][:])
			a.Leaf = hexHash(tlog.NodeHash(tlog.Hash(a.Leaf), tlog.Hash(a.Ledger.Proof[0])))
			a.Ledger.Index, a.Ledger.Proof = a.Ledger.Index/2, a.Ledger.Proof[1:]
		},
		"a leaf as a node":     func(a *verifyResponse) { a.Ledger.Proof = a.Ledger.Proof[1:] },
		"a leaf in the path":   func(a *verifyResponse) { a.Ledger.Proof = append([]hexHash{a.Leaf}, a.Ledger.Proof...) },
		"another index":        func(a *verifyResponse) { a.Ledger.Index++ },
		"another size, signed": func(a *verifyResponse) { a.Ledger = later.Ledger; a.Ledger.Proof = genuine.Ledger.Proof },
		// The path has the same shape, so only the signature detects it.
		"another size, not signed": func(a *verifyResponse) {
			a.Ledger.Size++
			_, signatures, _ := strings.Cut(a.Ledger.Checkpoint, "\n\n")
			c := torchwood.Checkpoint{Origin: origin, Tree: tlog.Tree{N: a.Ledger.Size, Hash: tlog.Hash(a.Ledger.Root)}}
			a.Ledger.Checkpoint = c.String() + "\n" + signatures
		},
		"another segment":        func(a *verifyResponse) { a.Segment = elsewhere.Segment },
		"another segment's id":   func(a *verifyResponse) { a.Segment.ID = elsewhere.Segment.ID },
		"another segment's path": func(a *verifyResponse) { a.Segment.Proof = elsewhere.Segment.Proof },
	} {
		forged, segment := *genuine, *genuine.Segment
		forged.Segment = &segment
		forge(&forged)
		j.rejects(t, &forged, what)
	}
}
