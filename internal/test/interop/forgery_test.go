package interop

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"filippo.io/torchwood"
	"golang.org/x/mod/sumdb/tlog"

	"github.com/scribe-ledger/scribe/client"
)

// testEveryByte changes each byte of 100 proofs: as GET /verify has them, and as tlog-proofs.
func (l *ledger) testEveryByte(t *testing.T) {
	random, j := rand.New(rand.NewPCG(4, 4)), l.newJury(t, l.key)
	changes := 0
	for i := range scaled(100) {
		a := l.node(i).prove(t, l.written[random.IntN(len(l.written))])
		changes += j.changeBinary(t, a, random) + j.changeCheckpoint(t, a, random) + j.changePortable(t, a, random)
		j.accepts(t, a)
	}
	t.Logf("%d changes were refused", changes)
}

// changeBinary changes the record, and the paths in both trees.
func (j *jury) changeBinary(t *testing.T, a *answer, random *rand.Rand) (changes int) {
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
			forged.Leaf = hexHash(tlog.RecordHash(a.Record)) // a forger would see to that
			j.refuses(t, &forged, fmt.Sprintf("byte %d of part %d", i, p))
			part[i] ^= bit
			changes++
		}
	}
	return changes
}

func (j *jury) changeCheckpoint(t *testing.T, a *answer, random *rand.Rand) int {
	forged := *a
	return changeText(a.Ledger.Checkpoint, random, func(text string, padding bool) {
		if forged.Ledger.Checkpoint = text; !padding {
			j.refuses(t, &forged, text)
		} else if err := j.askClient(t, &forged); !client.Refused(err) {
			t.Fatalf("the client says %v of\n%s", err, text)
		}
	})
}

func (j *jury) changePortable(t *testing.T, a *answer, random *rand.Rand) int {
	seq := uint64(a.Seq)
	evidence, err := j.client.Verify(t.Context(), a.Key, client.VerifyOptions{Seq: &seq})
	check(t, err)
	portable, err := evidence.Portable()
	check(t, err)
	_, err = verifyPortable(j.key.signed, portable)
	check(t, err)
	_, err = client.CheckPortable(portable, j.key.public)
	check(t, err)
	return changeText(portable, random, func(text string, padding bool) {
		_, theirs := verifyPortable(j.key.signed, text)
		if _, ours := client.CheckPortable(text, j.key.public); theirs == nil && !padding || !client.Refused(ours) {
			t.Fatalf("torchwood says %v, and the client %v of\n%s", theirs, ours, text)
		}
	})
}

// changeText calls try with each byte of a text changed, and returns how often.
//
// The last digit of padded base64 has bits that encode nothing. The judges ignore these bits, and the ledger's client must not. So this
// digit is changed twice: in a bit that counts, and, with padding set, in one that does not.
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

// testSubstitutions puts parts of a proof where they do not belong, each of them genuine by itself.
func (l *ledger) testSubstitutions(t *testing.T) {
	n, j := l.node(1), l.newJury(t, l.key)
	e := l.written[1000+l.written[1000].seq%2] // a left leaf
	genuine, elsewhere := n.prove(t, e), n.prove(t, l.written[30_001])
	j.accepts(t, genuine)
	l.newJury(t, newKey(t)).refuses(t, genuine, "another ledger's key")
	l.awaitCheckpoint(t, genuine.Ledger.Size, l.key.signed)
	later := n.prove(t, e)

	for what, forge := range map[string]func(a *answer){
		"a node as a leaf": func(a *answer) {
			a.Record = slices.Concat(a.Leaf[:], a.Ledger.Proof[0][:])
			a.Leaf = hexHash(tlog.NodeHash(tlog.Hash(a.Leaf), tlog.Hash(a.Ledger.Proof[0])))
			a.Ledger.Index, a.Ledger.Proof = a.Ledger.Index/2, a.Ledger.Proof[1:]
		},
		"a leaf as a node":     func(a *answer) { a.Ledger.Proof = a.Ledger.Proof[1:] },
		"a leaf in the path":   func(a *answer) { a.Ledger.Proof = append([]hexHash{a.Leaf}, a.Ledger.Proof...) },
		"another index":        func(a *answer) { a.Ledger.Index++ },
		"another size, signed": func(a *answer) { a.Ledger = later.Ledger; a.Ledger.Proof = genuine.Ledger.Proof },
		"another size, not signed": func(a *answer) { // the path has the same shape, so only the signature tells
			a.Ledger.Size++
			_, signatures, _ := strings.Cut(a.Ledger.Checkpoint, "\n\n")
			c := torchwood.Checkpoint{Origin: origin, Tree: tlog.Tree{N: a.Ledger.Size, Hash: tlog.Hash(a.Ledger.Root)}}
			a.Ledger.Checkpoint = c.String() + "\n" + signatures
		},
		"another segment":        func(a *answer) { a.Segment = elsewhere.Segment },
		"another segment's id":   func(a *answer) { a.Segment.ID = elsewhere.Segment.ID },
		"another segment's path": func(a *answer) { a.Segment.Proof = elsewhere.Segment.Proof },
	} {
		forged, segment := *genuine, *genuine.Segment
		forged.Segment = &segment
		forge(&forged)
		j.refuses(t, &forged, what)
	}
}
