package ledger_test

import (
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/prove"
)

// wantProven requests an answer, whose segment parts must have n records.
func wantProven(t *testing.T, b *ledger.DormantBooks, r stateproof.AnswerRequest, n int) {
	a, err := prove.New(b.Ledger).ProveAnswer(prove.AnswerOptions{AnswerRequest: r, Values: true, Bytes: 1 << 20}, nil)
	if err != nil {
		t.Error(err)
		return
	}
	if _, _, err := (stateproof.View{}).VerifyEntries(&a.Proof.Proof, a.Statement.Checkpoint); err != nil {
		t.Error(err)
	}
	proven := 0
	for _, part := range a.Proof.Parts {
		proven += len(part.Records)
	}
	if proven != n {
		t.Errorf("%d records are proven, want %d", proven, n)
	}
}

func TestListOfDormantKeysOverlaps(t *testing.T) {
	ledger.WithDormantBooks(t, func(t *testing.T, b *ledger.DormantBooks) {
		keys, seqs := b.Dormant()
		found := make([]ledger.Lookups, len(keys))
		q := &stateproof.Question{Kind: stateproof.AskKeys}
		for _, key := range keys {
			q.Keys = append(q.Keys, stateproof.KeyAt{Key: key, Before: b.NextSeq()})
		}
		b.WantFewRounds(t, func() {
			if n, err := b.CheckAll(t.Context(), ledger.DeletesOf(keys...), found); n != len(found) || err != nil {
				t.Errorf("checked %d commands: %v", n, err)
			}
			wantProven(t, b, stateproof.AnswerRequest{Question: q}, len(keys))
		})
		for i, seq := range seqs {
			if !slices.Equal(found[i].Newest, []ledger.Lookup{{Exists: true, Live: true, Seq: seq}}) {
				t.Fatalf("%s is %+v, want seq %d", keys[i], found[i], seq)
			}
		}
	})
}

func TestStatementOverlaps(t *testing.T) {
	ledger.WithDormantBooks(t, func(t *testing.T, b *ledger.DormantBooks) {
		_, seqs := b.Dormant()
		lines := &stateproof.Question{Kind: stateproof.AskHistory, Key: []byte("m"), Limit: ledger.DormantPayments + 1}
		others := stateproof.AnswerRequest{IncludedValues: true}
		for _, seq := range seqs {
			others.Included = stateproof.AppendSeq(others.Included, seq)
		}
		b.WantFewRounds(t, func() {
			wantProven(t, b, stateproof.AnswerRequest{Question: lines}, ledger.DormantPayments)
			wantProven(t, b, others, len(seqs))
		})

		const beyondOneBatch = 8*ledger.MaxOverlap + 1 // see prove.maxIncludedAhead
		others.Included = []stateproof.Run{{First: seqs[0], End: seqs[0] + beyondOneBatch}}
		wantProven(t, b, others, beyondOneBatch)
	})
}
