package httpapi

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/ledger"
)

// etags is a parsed If-Match or If-None-Match header (RFC 9110 §13.1.1, §13.1.2).
type etags struct {
	present bool
	any     bool // "*"
	tags    []etag
}

// etag is an entity tag that this server could have issued: the decimal seq of a version. Other
// well-formed tags match nothing and are dropped.
type etag struct {
	seq  uint64
	weak bool
	// isErased marks the tag of a version whose value is erased. Only a write can match it.
	isErased bool
}

// parseETags parses the named header, which may span several lines. It rejects anything other than
// a list of entity tags, so that a client's condition is never silently ignored.
func parseETags(h http.Header, name string) (etags, error) {
	lines := h[name]
	if len(lines) == 0 {
		return etags{}, nil
	}
	t := etags{present: true}
	rest := strings.Join(lines, ",")
	if strings.Trim(rest, " \t") == "*" {
		t.any = true
		return t, nil
	}
	bad := badRequest(name + ` must be "*" or a list of entity tags such as "12"`)
	found := false
	for {
		// RFC 9110 §5.6.1.2: empty list elements are skipped.
		rest = strings.TrimLeft(rest, " \t,")
		if rest == "" {
			if !found {
				return etags{}, bad
			}
			return t, nil
		}
		tag, weak := strings.CutPrefix(rest, "W/")
		if tag == "" || tag[0] != '"' {
			return etags{}, bad
		}
		end := strings.IndexByte(tag[1:], '"')
		if end < 0 {
			return etags{}, bad
		}
		opaque := tag[1 : 1+end]
		for i := 0; i < len(opaque); i++ {
			if opaque[i] <= 0x20 || opaque[i] == 0x7f {
				return etags{}, bad
			}
		}
		rest = strings.TrimLeft(tag[end+2:], " \t")
		if rest != "" && rest[0] != ',' {
			return etags{}, bad
		}
		found = true
		opaque, isErased := strings.CutSuffix(opaque, request.ErasedTagSuffix)
		if seq, err := strconv.ParseUint(opaque, 10, 64); err == nil && strconv.FormatUint(seq, 10) == opaque {
			t.tags = append(t.tags, etag{seq: seq, weak: weak, isErased: isErased})
		}
	}
}

// matchStrong implements the If-Match comparison, in which a weak tag never matches (RFC 9110
// §8.8.3.2).
func (t *etags) matchStrong(seq uint64) bool {
	for _, tag := range t.tags {
		if tag.seq == seq && !tag.weak && !tag.isErased {
			return true
		}
	}
	return t.any
}

// matchWeak implements the If-None-Match comparison.
func (t *etags) matchWeak(seq uint64) bool {
	for _, tag := range t.tags {
		if tag.seq == seq && !tag.isErased {
			return true
		}
	}
	return t.any
}

// parseConditions converts the precondition headers of a write to ledger conditions.
func (ri *requestInfo) parseConditions() ([]ledger.Condition, error) {
	h := ri.Header
	if len(h["If-Match"]) == 0 && len(h["If-None-Match"]) == 0 {
		if len(h["If-Unmodified-Since"]) > 0 {
			return nil, badRequest("If-Unmodified-Since is too coarse to guard a write; use If-Match")
		}
		return nil, nil
	}
	match, err := parseETags(h, "If-Match")
	if err != nil {
		return nil, err
	}
	noneMatch, err := parseETags(h, "If-None-Match")
	if err != nil {
		return nil, err
	}
	var conds []ledger.Condition
	if match.present {
		cond := ledger.Condition{Kind: ledger.IfMatch, Any: match.any, KnowsErasure: match.namesErasedVersion()}
		for _, tag := range match.tags {
			if !tag.weak {
				cond.Seqs = append(cond.Seqs, tag.seq)
			}
		}
		conds = append(conds, cond)
	}
	if noneMatch.present {
		cond := ledger.Condition{Kind: ledger.IfNoneMatch, Any: noneMatch.any}
		for _, tag := range noneMatch.tags {
			cond.Seqs = append(cond.Seqs, tag.seq)
		}
		conds = append(conds, cond)
	}
	for _, cond := range conds {
		if len(cond.Seqs) > ledger.MaxConditionSeqs {
			return nil, badRequest(fmt.Sprintf("If-Match and If-None-Match can each list at most %d versions in a write", ledger.MaxConditionSeqs))
		}
	}
	return conds, nil
}

// namesErasedVersion reports whether t names one version, and has the tag of its erased value.
func (t *etags) namesErasedVersion() bool {
	return slices.ContainsFunc(t.tags, func(tag etag) bool { return tag.isErased }) &&
		!slices.ContainsFunc(t.tags, func(tag etag) bool { return tag.seq != t.tags[0].seq })
}

// evaluatePreconditions evaluates the preconditions of a read against the selected version, in the
// order of RFC 9110 §13.2.2. If notModified is true, the response is 304.
func evaluatePreconditions(h http.Header, e *ledger.Entry) (notModified bool, err error) {
	match, err := parseETags(h, "If-Match")
	if err != nil {
		return false, err
	}
	noneMatch, err := parseETags(h, "If-None-Match")
	if err != nil {
		return false, err
	}
	modified := e.Time / int64(time.Second/time.Microsecond) // in seconds, like Last-Modified
	failed := &problem{status: http.StatusPreconditionFailed, code: codePrecondition, hasSeq: true, seq: e.Seq,
		detail: "the selected version is " + strconv.FormatUint(e.Seq, 10)}
	if match.present {
		if !match.matchStrong(e.Seq) {
			return false, failed
		}
	} else if t, ok := httpDate(h, "If-Unmodified-Since"); ok && modified > t {
		return false, failed
	}
	if noneMatch.present {
		return noneMatch.matchWeak(e.Seq), nil
	}
	if t, ok := httpDate(h, "If-Modified-Since"); ok {
		return modified <= t, nil
	}
	return false, nil
}

// hasPreconditions reports whether h has any header that evaluatePreconditions checks.
func hasPreconditions(h http.Header) bool {
	return len(h["If-Match"]) > 0 || len(h["If-None-Match"]) > 0 ||
		len(h["If-Modified-Since"]) > 0 || len(h["If-Unmodified-Since"]) > 0
}

// httpDate returns a date header in seconds since the epoch. An invalid date is ignored (RFC 9110
// §13.1.3).
func httpDate(h http.Header, name string) (seconds int64, ok bool) {
	v := h[name]
	if len(v) != 1 {
		return 0, false
	}
	t, err := http.ParseTime(v[0])
	return t.Unix(), err == nil
}

const ifUnchanged = "X-Scribe-If-Unchanged-Since"

// addUnchangedCondition adds the condition from the ifUnchanged header to the only operation of a
// write.
func addUnchangedCondition(header http.Header, ops []ledger.WriteOp) error {
	lines := header[ifUnchanged]
	if len(lines) == 0 {
		return nil
	}
	seq, err := strconv.ParseUint(lines[0], 10, 64)
	if err != nil || len(lines)+len(ops[0].Conditions) > 1 {
		return badRequest(ifUnchanged + " must be a single seq and cannot be combined with another condition")
	}
	ops[0].Conditions = []ledger.Condition{{Kind: ledger.IfUnchanged, Seqs: []uint64{seq}}}
	return nil
}
