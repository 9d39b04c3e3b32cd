package integer

import "testing"

func TestCommitment(t *testing.T) {
	const want = ContentType + ";request=AAECAwQFBgcICQoLDA0OD7Jiec640LRsY0af7j0i_Zc" // from Python's hashlib
	r := Request{IdempotencyKey: "payment-1", Index: 1, Count: 3, Amount: "-70", Min: "0"}
	if got := r.Commit([SaltBytes]byte{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15}); got != want || !r.IsCommittedBy(got) {
		t.Errorf("got %s, want %s", got, want)
	}
	for _, other := range []string{ContentType, want[:len(want)-1], want + "A", want[:len(want)-1] + "d"} {
		if r.IsCommittedBy(other) {
			t.Errorf("%s commits to the request", other)
		}
	}
}
