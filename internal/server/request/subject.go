package request

import (
	"fmt"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/ledger/command"
)

// CheckSubject validates the name of a subject.
func CheckSubject(name string) error {
	if err := erasure.CheckName(name); err != nil {
		return errMalformed(err.Error())
	}
	return nil
}

// checkEnvelope returns an error if op's content type imitates an envelope, or does not fit in the
// envelope that its subject requires.
func (l Limits) checkEnvelope(op *command.Op) error {
	if op.Subject != "" && len(op.ContentType) > erasure.MaxContentTypeBytes {
		return errMalformed(fmt.Sprintf("the content type of a value with a subject can have at most %d bytes", erasure.MaxContentTypeBytes))
	}
	if !erasure.IsEnvelope(op.ContentType) {
		return nil
	}
	if _, ok := erasure.ParseEnvelope(op.ContentType); ok && l.AllowsEnvelopes && op.Subject == "" {
		return nil
	}
	return errMalformed("content types that start with " + erasure.EnvelopePrefix + " are reserved; to have a value encrypted, name its subject")
}
