package httpapi

import (
	"errors"
	"net/http"
	"strconv"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// subjectProblem converts an error about a subject or the key store to a problem, or returns nil.
// None of these errors contains a subject's name.
func subjectProblem(err error) *problem {
	answer := func(status int, code string) *problem {
		return &problem{status: status, code: code, detail: err.Error(), cause: err}
	}
	if e, ok := errors.AsType[*ledger.SubjectError](err); ok && e.NamesErased {
		return &problem{status: http.StatusConflict, code: codeSubjectErased,
			detail: "the subject was erased, and the request has " + unlessErasedHeader}
	} else if ok {
		return &problem{status: http.StatusConflict, code: codeSubjectRequired, detail: "the key has a subject, but " + e.Reason +
			"; name a subject, or opt out (--no-subject, " + noSubjectHeader + ": 1) to store a value that cannot be erased"}
	}
	if e, ok := errors.AsType[*ledger.ErasedError](err); ok {
		// Not 412, which a verifying client accepts only if the key has another version.
		seq := strconv.FormatUint(e.Seq, 10)
		return &problem{status: http.StatusConflict, code: codeValueErased, hasSeq: true, seq: e.Seq,
			detail: "the value of entry " + seq + " was erased, and the condition does not show that " +
				"you have read the key since; unless the write uses the erased data, match " + seq + request.ErasedTagSuffix +
				" instead of the seq (in Go, client.IfErased), or use a transaction"}
	}
	if store, ok := errors.AsType[*subject.StoreError](err); ok {
		return &problem{status: http.StatusServiceUnavailable, code: codeKeyStore, cause: err,
			detail: "cannot use the key store: " + store.Err.Error()}
	}
	if missing, ok := errors.AsType[*subject.MissingKeyError](err); ok && missing.IsLost {
		return answer(http.StatusInternalServerError, codeSubjectKeyLost) // clients take 410 for an erasure
	} else if ok && missing.Corruption == nil {
		return answer(http.StatusInternalServerError, codeSubjectKeyMissing)
	}
	switch {
	case errors.Is(err, nodeapi.ErrNoErasure), errors.Is(err, ledger.ErrRootInUse), errors.Is(err, subject.ErrSameMaster):
		return answer(http.StatusConflict, codeNoErasure)
	case errors.Is(err, subject.ErrInvalidBackup):
		return answer(http.StatusBadRequest, codeBadRequest)
	case errors.Is(err, subject.ErrCorrupt):
		return answer(http.StatusInternalServerError, codeCorrupt)
	case errors.Is(err, subject.ErrUnknown):
		return answer(http.StatusNotFound, codeSubjectNotFound)
	case errors.Is(err, subject.ErrHold):
		return answer(http.StatusConflict, codeLegalHold)
	case errors.Is(err, erasure.ErrTooManyPending):
		return answer(http.StatusServiceUnavailable, codeKeyStore)
	}
	return nil
}
