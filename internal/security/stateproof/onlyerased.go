package stateproof

import "strings"

// A signed answer or an extract can claim that all uncovered documents of its query are erased. Older
// clients and auditors reject unknown flags, so the claim is stored where they ignore it: in further
// signature lines, and in the nonce.

const (
	onlyErasedNonceEnd = "erased"
	onlyErasedSigner   = "/only-erased" // follows the origin in a signature line
)

// AppendOnlyErased appends what the signature of the claim covers. That is never a valid statement,
// because the suffix is shorter than a leaf hash.
func (s *Statement) AppendOnlyErased(b []byte) []byte { return append(s.Append(b), "only erased"...) }

// MarkOnlyErased gives the signature lines of the claim the name under which an answer has them.
func (s *Statement) MarkOnlyErased(lines string) string {
	return renameSigner(lines, s.Checkpoint.Origin, s.Checkpoint.Origin+onlyErasedSigner)
}

// SelectOnlyErased reverses MarkOnlyErased, and drops the answer's other signature lines.
func (s *Statement) SelectOnlyErased(signatures string) string {
	return renameSigner(signatures, s.Checkpoint.Origin+onlyErasedSigner, s.Checkpoint.Origin)
}

// renameSigner returns the signature lines that have one name, with another.
func renameSigner(lines, from, to string) string {
	var renamed strings.Builder
	for line := range strings.Lines(lines) {
		if signature, ok := strings.CutPrefix(line, "— "+from+" "); ok {
			renamed.WriteString("— " + to + " " + signature)
		}
	}
	return renamed.String()
}
