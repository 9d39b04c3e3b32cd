package audit

import (
	"cmp"
	"context"
	"slices"
)

// isSigned reports whether the ledger has signed what f is about. No repair clears such a finding.
func (f Finding) isSigned() bool {
	return f.Fork != nil || slices.Contains([]Kind{KindSegment, KindInvariant, KindIndex, KindExtract, KindAnswer, KindAccounts}, f.Kind)
}

// isDamage reports whether f is about the source's copy of the ledger, which can be repaired.
func (f Finding) isDamage() bool {
	return f.Kind == KindEntry || f.Kind == KindFile || f.Kind == KindTree
}

func hasDamage(findings []Finding) bool { return slices.ContainsFunc(findings, Finding.isDamage) }

// isAbout reports whether f and o concern the same violation.
func (f Finding) isAbout(o Finding) bool {
	if f.Kind != o.Kind || f.Subject != o.Subject {
		return false
	}
	if f.Kind == KindExtract && f.Seq != nil && o.Seq != nil { // An extract record is one statement.
		return *f.Seq == *o.Seq
	}
	if f.isSigned() { // It is the same in every copy.
		f.File, f.Segment = o.File, o.Segment
	}
	return f.Subject != "" || f.Error() == o.Error()
}

// keepFindings adds the findings of one class to s, which holds up to maxReported of that class.
func (s *State) keepFindings(found []Finding, isOfClass func(Finding) bool) {
	s.findings = slices.Clone(s.findings)
	others := len(slices.DeleteFunc(slices.Clone(s.findings), isOfClass))
	for _, f := range found {
		if i := slices.IndexFunc(s.findings, f.isAbout); i >= 0 {
			s.findings[i].Problem, s.findings[i].Seq = f.Problem, f.Seq
		} else if isOfClass(f) && len(s.findings)-others < maxReported {
			s.findings = append(s.findings, f)
		}
	}
}

// noteProvenTrue notes that the statement which f identifies is true in the audited history.
func (a *Auditor) noteProvenTrue(r *Report, f Finding) {
	if slices.ContainsFunc(a.state.findings, f.isAbout) && !slices.ContainsFunc(r.provenTrue, f.isAbout) {
		r.provenTrue = append(r.provenTrue, f)
	}
}

// clearFalseFindings drops the known findings whose statements r has proven true. An earlier version of
// the auditor has made such findings in large ledgers. A finding that r did not decide always remains.
//
// r must have checked every entry and every answer log from the start. A full state may have had no space
// for a real finding, and only such a step has found that one again.
func (a *Auditor) clearFalseFindings(r *Report) error {
	wasFull := len(a.state.findings) >= maxReported
	if len(r.provenTrue) == 0 || (wasFull && r.hasUndecidedLies) {
		return nil
	}
	known := a.state.findings
	a.state.findings = slices.DeleteFunc(slices.Clone(known), func(f Finding) bool {
		return slices.ContainsFunc(r.provenTrue, f.isAbout)
	})
	r.Cleared = len(known) - len(a.state.findings)
	return a.saveFindings(r)
}

// isRepaired reports whether s knows of corruption, and l can now verify all entries that it affected.
func (s *State) isRepaired(ctx context.Context, l *catalogLoader) bool {
	return hasDamage(s.findings) && !slices.ContainsFunc(s.findings, func(f Finding) bool {
		return f.isDamage() && (f.Seq == nil || l.load(ctx, *f.Seq, *cmp.Or(f.Last, f.Seq)+1) != nil)
	})
}

// saveFindings saves the state with the signed violations of r.
func (a *Auditor) saveFindings(r *Report) error {
	a.state.keepFindings(r.Findings, Finding.isSigned)
	return a.saveState()
}

// addKnownFindings adds the state's findings to r, and marks those that an earlier step has reported.
func (a *Auditor) addKnownFindings(r *Report) {
	r.Findings = append(slices.DeleteFunc(slices.Clone(a.state.findings), func(f Finding) bool {
		return slices.ContainsFunc(r.Findings, f.isAbout)
	}), r.Findings...)
	for i, f := range r.Findings {
		r.Findings[i].Known = slices.ContainsFunc(a.reported, func(o Finding) bool { return (f.Problem == o.Problem || f.Fork != nil) && f.isAbout(o) })
	}
	a.reported, r.More = r.Findings, r.More || len(a.state.findings) >= maxReported
}
