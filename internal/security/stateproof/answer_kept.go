package stateproof

import (
	"encoding/json"
	"errors"
	"strings"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

const keptFormat = "scribe-answer-v1"

// ErrLaterVersion indicates a line of an answer log that only a later version can check.
var ErrLaterVersion = errors.New("the answer has a later format; upgrade to check this")

// A keptAnswer is a line of an answer log (docs/reference/format/audit.md#kept-answers).
type keptAnswer struct {
	Format     string `json:"format"`
	Statement  []byte `json:"statement"`
	Signatures string `json:"signatures"`
}

// KeptLine returns the line of an answer log for s, including its newline.
func (s *Statement) KeptLine(signatures string) []byte {
	line, _ := json.Marshal(keptAnswer{keptFormat, s.Append(nil), signatures}) // Strings always encode.
	return append(line, '\n')
}

// ParseKeptAnswer decodes the result of KeptLine, without checking the signatures. It returns
// ErrLaterVersion for a later format.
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
