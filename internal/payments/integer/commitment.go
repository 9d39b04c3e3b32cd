package integer

import (
	"crypto/sha256"
	"encoding/base64"
	"strconv"
	"strings"
)

// SaltBytes is the size of the salt of a commitment, and of its truncated hash.
const SaltBytes = 16

// committedPrefix starts the content type of a balance that commits to its request.
const committedPrefix = ContentType + ";request="

// IsBalance reports whether contentType is one that an add gives its put.
func IsBalance(contentType string) bool {
	return contentType == ContentType || IsCommitted(contentType)
}

// IsCommitted reports whether contentType is that of a balance with a commitment.
func IsCommitted(contentType string) bool { return strings.HasPrefix(contentType, committedPrefix) }

// CutParameters splits the content type of a balance, or of its copy, before the parameters that follow any
// commitment. Those hold the account's terms. Any other content type has no such parameters.
func CutParameters(contentType string) (start, parameters string) {
	if !strings.HasPrefix(contentType, ContentType+";") {
		return contentType, ""
	}

	end := len(ContentType)
	if IsCommitted(contentType) {
		commitment, _, _ := strings.Cut(contentType[len(committedPrefix):], ";")
		end = len(committedPrefix) + len(commitment)
	}
	return contentType[:end], contentType[end:]
}

// WithoutCommitment returns the content type with which a put can copy a value of the given type. Only an
// add can write a commitment. The copy keeps the account's terms.
func WithoutCommitment(contentType string) string {
	if !IsCommitted(contentType) {
		return contentType
	}
	_, parameters := CutParameters(contentType)
	return ContentType + parameters
}

// A Request is what the record of an add commits to. It omits the other operations of the batch,
// because a reader of the record could confirm a guess of them.
type Request struct {
	IdempotencyKey   string // as the client sent it
	Index, Count     int    // the position of the add among the batch's entries, and their number
	Amount, Min, Max string // in their shortest decimal form; an absent bound is empty
}

// Commit returns the content type that commits to r. See docs/reference/format/record.md#balances.
func (r *Request) Commit(salt [SaltBytes]byte) string {
	b := append(append(make([]byte, 0, 256), "scribe add v1\n"...), salt[:]...)
	for _, field := range [...]string{strconv.Itoa(r.Index), strconv.Itoa(r.Count), r.Amount, r.Min, r.Max} {
		b = append(append(b, field...), '\n')
	}
	sum := sha256.Sum256(append(b, r.IdempotencyKey...))
	b = append(b[:0], committedPrefix...)
	return string(base64.RawURLEncoding.AppendEncode(b, append(salt[:], sum[:SaltBytes]...)))
}

// IsCommittedBy reports whether contentType commits to r.
func (r *Request) IsCommittedBy(contentType string) bool {
	contentType, _ = CutParameters(contentType)
	b, err := base64.RawURLEncoding.DecodeString(strings.TrimPrefix(contentType, committedPrefix))
	return err == nil && len(b) == 2*SaltBytes && r.Commit([SaltBytes]byte(b)) == contentType
}
