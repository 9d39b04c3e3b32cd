package transfer

import (
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/storage/jsonfilter"
)

// A Reader has the current values of a request's keys.
type Reader interface {
	// ReadRecord reports whether key has a live value, and returns that value unless it is foreign.
	ReadRecord(key string) (_ *Record, isLive bool, _ error)
	// ReadData returns the live value under the key of a record's data. It returns nil if that value is
	// gone permanently, because it was deleted, erased or recorded as lost.
	ReadData(key string) (*StoredData, error)
}

// StoredData is the plaintext of a value, and the name of its subject.
type StoredData struct {
	Subject string
	Value   []byte
}

// A Finding is what the stored values mean for a request.
type Finding struct {
	// Outcome is AppliedBefore, Declined or Conflict. It is empty if no call has decided the request.
	Outcome string
	Key     string  // of the value that gives the outcome
	Record  *Record // that value; nil if it is foreign
	// Reservation is the applied reservation that the request follows, or nil.
	Reservation *Record
}

// FindOutcome returns the outcome that earlier calls have given r. It returns only the errors of values.
func (r *Request) FindOutcome(values Reader) (Finding, error) {
	record, isLive, err := values.ReadRecord(r.Key)
	if !isLive || err != nil {
		return Finding{}, err
	}

	found := Finding{Outcome: Conflict, Key: r.Key, Record: record}
	isHoldDeclined := record != nil && record.Hold != nil && record.Outcome == Declined
	switch {
	case isHoldDeclined && r.IsVoid():
		found.Outcome = Declined
	case isHoldDeclined && r.Action() == Reserve && record.IsEarlyVoid():
		found.Outcome = Declined // The void could not know the content of its reservation.
	case !r.FollowsReservation():
		return r.compare(found, values)
	case record != nil && record.OpensHold():
		return r.findLaterStep(record, values)
	}
	return found, nil
}

// findLaterStep returns the outcome of a request that follows an applied reservation.
func (r *Request) findLaterStep(reservation *Record, values Reader) (Finding, error) {
	// No step follows the closing. If it were read last, a step that has just preceded it could pass for a conflict.
	found := Finding{Reservation: reservation}
	for _, key := range r.OutcomeKeys()[1:] {
		record, isLive, err := values.ReadRecord(key)
		if err != nil {
			return Finding{}, err
		}
		if isLive {
			found.Outcome, found.Key, found.Record = Conflict, key, record
		}
	}

	if found.Key != r.RecordKey() {
		return found, nil
	}
	return r.compare(found, values)
}

// ExplainConflict returns the reason of a conflict with the value under a key, which is nil if it is foreign. It
// returns nil unless that value has closed r's hold.
func (r *Request) ExplainConflict(key string, stored *Record) *Reason {
	switch {
	case stored == nil || !stored.IsClosing() || key != r.Key+CloseSuffix:
		return nil
	case stored.IsCapture():
		return &Reason{Code: HoldCaptured}
	case stored.IsExpiry():
		return &Reason{Code: HoldExpired}
	}
	return &Reason{Code: HoldVoided}
}

// compare returns a conflict, with the outcome of its record instead if that has the same content as r.
func (r *Request) compare(conflict Finding, values Reader) (Finding, error) {
	stored := conflict.Record
	if stored == nil || r.RequestedAdds(stored) == nil {
		return conflict, nil
	}

	isSame, err := r.isSameData(stored, values)
	if !isSame || err != nil {
		return conflict, err
	}

	found := conflict
	found.Outcome = AppliedBefore
	if stored.Outcome == Declined {
		found.Outcome = Declined
	}
	return found, nil
}

// RequestedAdds returns the adds that r would have given a stored record, with r's bounds. It returns nil unless
// that record is of r's kind, and has the accounts and the amounts that r states.
func (r *Request) RequestedAdds(stored *Record) []Add {
	basis, isSameKind := r.BasisOf(stored)
	if !isSameKind {
		return nil
	}

	// The permission for an excess is like a bound, and no part of the content.
	permitted := *r
	permitted.Exceeds = true
	adds, err := permitted.newAdds(basis)
	if err != nil || !isSameMoney(stored.Adds, adds) {
		return nil
	}
	return adds
}

// isSameMoney reports whether two lists have the same keys and amounts, and differ at most in the order of
// adds to different keys.
func isSameMoney(a, b []Add) bool {
	sortByKey := func(adds []Add) []Add {
		return slices.SortedStableFunc(slices.Values(adds), func(x, y Add) int { return strings.Compare(x.Key, y.Key) })
	}
	return slices.EqualFunc(sortByKey(a), sortByKey(b), func(x, y Add) bool { return x.Key == y.Key && x.Amount == y.Amount })
}

// isSameData reports whether the data of a stored record is that of r, as far as it can still be read.
func (r *Request) isSameData(stored *Record, values Reader) (bool, error) {
	switch {
	case r.IsVoid():
		return true, nil
	case stored.HasSubject != (r.Subject != ""):
		return false, nil
	case !stored.HasSubject:
		return IsSameData(stored.Data, r.Data), nil
	}

	entry, err := values.ReadData(r.DataKey())
	if entry == nil || err != nil {
		return true, err // The outcome must outlast the data.
	}
	data, isWrapped := UnwrapData(entry.Value)
	return entry.Subject == r.Subject && isWrapped && IsSameData(CleanData(data), r.Data), nil
}

// IsSameData reports whether two JSON texts have the same value. nil stands for null.
func IsSameData(a, b []byte) bool {
	if a == nil || b == nil {
		return a == nil && b == nil
	}
	return jsonfilter.IsSameDocument(a, b)
}
