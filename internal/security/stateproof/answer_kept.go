package stateproof

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

const keptFormat = "scribe-answer-v1"

// MaxKeptLineBytes is the length of the longest line of an answer log that every auditor can read.
const MaxKeptLineBytes = 8 << 20

// maxSignaturesBytes limits the signature lines of an answer. A node writes less than 3 KiB.
const maxSignaturesBytes = 16 << 10

// ErrLaterVersion indicates a line of an answer log that only a later version can check.
var ErrLaterVersion = errors.New("the answer has a later format; upgrade to check this")

// A keptAnswer is a line of an answer log (docs/reference/format/audit.md#kept-answers).
type keptAnswer struct {
	Format     string `json:"format"`
	Statement  []byte `json:"statement"`
	Signatures string `json:"signatures"`
}

// CheckKeepable returns an error unless an auditor could read the kept line of a valid statement. A client
// rejects any other answer, even if it keeps none, so that a member cannot tell who does.
//
// With these limits and those of [Statement.Validate], a statement has less than 3 MiB, or 4 MiB in base64.
// Its line stays below MaxKeptLineBytes even if JSON escapes every byte of the signatures.
func (s *Statement) CheckKeepable(signatures string) error {
	if len(signatures) > maxSignaturesBytes {
		return fmt.Errorf("the answer has %d bytes of signatures, but the limit is %d", len(signatures), maxSignaturesBytes)
	}
	if s.Checkpoint.Size > maxUint {
		return fmt.Errorf("the answer has a checkpoint of %d entries, but the limit is %d", s.Checkpoint.Size, uint64(maxUint))
	}
	if s.Question.IsTooLong() {
		return fmt.Errorf("the question has more than %d bytes", MaxRequestBytes)
	}
	// An honest node rejects a malformed question, but a dishonest one could answer it.
	_, err := ParseQuestion(s.Question.Append(nil))
	return err
}

// IsTooLong reports whether q would not fit in a request. A node can still choose it for the proof of a
// large write, and the client then asks about the keys in several requests.
func (q *Question) IsTooLong() bool { return len(q.Append(nil)) > MaxRequestBytes }

// KeptLine returns the line of an answer log for s, including its newline.
func (s *Statement) KeptLine(signatures string) []byte {
	line, _ := json.Marshal(keptAnswer{keptFormat, s.Append(nil), signatures}) // Strings always encode.
	return append(line, '\n')
}

// ParseKeptAnswer decodes the result of KeptLine, without checking the signatures or validating the
// statement. It returns ErrLaterVersion for a later format.
func ParseKeptAnswer(line []byte) (_ *Statement, signatures string, _ error) {
	var k keptAnswer
	if err := json.Unmarshal(line, &k); k.Format != keptFormat && strings.HasPrefix(k.Format, "scribe-answer-v") {
		return nil, "", ErrLaterVersion
	} else if err != nil || k.Format != keptFormat {
		return nil, "", errors.New("malformed line of an answer log")
	}
	d := newDecoder(k.Statement)
	s := &Statement{Checkpoint: tlog.Checkpoint{Origin: d.string(), Size: d.uint()}}
	d.Copy(s.Checkpoint.Root[:])
	s.Size = d.uint()
	var err error
	if s.Question, err = ParseQuestion(d.bytes()); s.Question != nil && err == nil {
		s.Claim, err = ParseClaim(d.bytes(), s.Question.Kind)
	}
	d.FailIf(s.Question == nil || err != nil)
	for _, n := range s.Results {
		if n > 0 {
			s.Leaves = append(s.Leaves, merkle.Hash{})
			d.Copy(s.Leaves[len(s.Leaves)-1][:])
		}
	}
	return s, k.Signatures, d.end("statement")
}
