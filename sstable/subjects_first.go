package sstable

import "slices"

// recordsPerEntry is roughly the number of records of the subject index that can be examined for the
// cost of reading one entry.
const recordsPerEntry = 16

// A firstValueSearch finds the first selected value of each subject. A value's ordinal shows whether
// its key is selected, so the search reads no data blocks except those that resolve the selection.
type firstValueSearch struct {
	t         *Table
	only      *Selection
	from, end uint64

	// selected is nil until a subject has a value in the table, because resolving the selection can
	// need the cold tier.
	selected *subset
	ordinals ordinalReader
	rejected uint64 // number of values that were examined and are not selected
	places   []place
}

// findFirstPlaces sets it.places to the first selected value of each of SeqOptions.Subjects. It
// returns false, and changes nothing, if reading all selected entries costs less.
func (it *SeqIter) findFirstPlaces() (ok bool, _ error) {
	s := firstValueSearch{t: it.t, only: it.opts.Only, from: it.next, end: it.end}
	for _, id := range *it.opts.Subjects {
		if err := s.addSubject(id); err != nil {
			return false, err
		}
		if s.isScanCheaper() {
			return false, nil
		}
	}
	slices.Sort(s.places)
	it.places = s.places
	it.next = it.end
	return true, it.prefetchPlaces()
}

// isScanCheaper reports whether the values outside the selection have cost more than reading the
// selection would. A small tenant thus does not pay for the size of other tenants' subjects.
func (s *firstValueSearch) isScanCheaper() bool {
	return s.selected != nil && s.rejected > s.selected.entries*recordsPerEntry
}

// addSubject adds the place of a subject's first selected value, if it has one. It gives up once
// isScanCheaper is true.
func (s *firstValueSearch) addSubject(id SubjectID) error {
	for from := s.from; !s.isScanCheaper(); {
		seqs, err := s.t.FindSubjectSeqs(id, from, subjectBatch)
		if err != nil {
			return err
		}
		inRange, _ := slices.BinarySearch(seqs, s.end)
		for _, seq := range seqs[:inRange] {
			if isAdded, err := s.addIfSelected(seq); isAdded || err != nil {
				return err
			}
		}
		if inRange < subjectBatch {
			break
		}
		from = seqs[inRange-1] + 1
	}
	return nil
}

func (s *firstValueSearch) addIfSelected(seq uint64) (isAdded bool, _ error) {
	if s.selected == nil {
		selected, err := s.t.resolve(s.only)
		if err != nil {
			return false, err
		}
		s.selected = &selected
	}
	ordinal, err := s.ordinals.read(s.t, seq)
	if err != nil {
		return false, err
	}
	if !s.selected.contains(ordinal) {
		s.rejected++
		return false, nil
	}
	s.places = append(s.places, place((seq-s.t.props.FirstSeq)<<32|ordinal))
	return true, nil
}
