package erasure

// MaxLostKeys limits the keys of one Loss.
const MaxLostKeys = 1024

// A Loss records that an operator has given up keys that were not erased. Their values are lost,
// but not erased, because a copy of a key may still exist. Either Keys or Store is set.
type Loss struct {
	Keys []KeyID // single keys that the key store lacks
	// Store replaces a key store that was lost as a whole, or whose master key was. The old store had
	// no key of a generation after Through, and the new one has no other keys.
	Store   StoreID
	Through uint32
}

// newLossMarker returns the marker that has the zero Status once a loss is recorded.
func newLossMarker(lost []byte) SubjectID {
	return newMarker(lossMarker, "scribe-loss-v1\n"+string(lost))
}

// LossMarker returns the ID that has a status entry once the loss of the key is recorded.
func (id KeyID) LossMarker() SubjectID { return newLossMarker(id.Append(nil)) }

// LossMarker returns the ID that has a status entry once the loss of any single key of the subject is
// recorded.
func (id SubjectID) LossMarker() SubjectID { return KeyID{Subject: id}.LossMarker() }

// Markers returns the IDs whose status entries record l.
func (l *Loss) Markers() []SubjectID {
	if len(l.Keys) == 0 {
		return []SubjectID{newLossMarker(l.Store[:])}
	}
	markers := make([]SubjectID, 0, 2*len(l.Keys))
	for _, key := range l.Keys {
		markers = append(markers, key.LossMarker(), key.Subject.LossMarker())
	}
	return markers
}

// IsOfLostStore reports whether a key belonged to a key store that a Loss has replaced.
func (s *State) IsOfLostStore(key KeyID) bool { return key.Generation <= s.LostThrough }

// IsNeeded reports whether a key store or a backup must have a key that a value uses, because the key
// is neither erased nor recorded as lost. status is that of the key's subject, and hasMarker reports
// whether the ledger has the entry of a loss marker.
func (s *State) IsNeeded(key KeyID, status Status, hasMarker func(SubjectID) (bool, error)) (bool, error) {
	if status.IsErased(key) || s.IsOfLostStore(key) {
		return false, nil
	}
	isLost, err := hasMarker(key.LossMarker())
	return !isLost && err == nil, err
}
