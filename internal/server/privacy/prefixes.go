package privacy

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/ledger"
)

// maxWriterPrefixes limits the prefixes in a prefixReport.
const maxWriterPrefixes = 10

// A prefixReport has one prefix for each set of writers under whose prefixes an erasure would reach a
// value. Different writers may have given one name to different people.
type prefixReport struct {
	Prefixes   []writerPrefix `json:"prefixes"`
	Incomplete string         `json:"incomplete,omitempty"` // the reason

	writers map[string][]string // by prefix
}

type writerPrefix struct {
	Prefix  string   `json:"prefix"`
	Writers []string `json:"writers"` // tenants, and access keys without one
}

// findWriterPrefixes reports on the described subject, and on the namesakes for which its name stands.
func (s *Service) findWriterPrefixes(ctx context.Context, target *Target, d Description) *prefixReport {
	report := s.newPrefixReport(target)
	if len(report.writers) == 0 {
		return report
	}
	if target.isBareName() && d.Namesakes != nil {
		report.Incomplete = cmp.Or(d.Namesakes.Incomplete, report.Incomplete)
		for _, n := range d.Namesakes.Subjects {
			if n.IsShared && n.ID != d.SubjectID {
				report.add(n.Key)
			}
		}
	}
	if err := s.addValuePrefixes(ctx, d.Status, report); err != nil {
		report.Incomplete = s.DescribeError(err)
	}
	return report
}

// newPrefixReport returns an empty report. It has no writers if target's name can be only one person's.
func (s *Service) newPrefixReport(target *Target) *prefixReport {
	report := &prefixReport{Prefixes: []writerPrefix{}}
	if target.Tenant != "" || !s.Caller.Table().Protected() {
		return report
	}

	// If the archive is down, the writers that are known must do. A ledger that has only ever had one
	// writer could otherwise erase nothing during the outage.
	past, err := s.readPastWriters()
	if err != nil {
		report.Incomplete = s.DescribeError(err)
	}
	report.writers = listWriters(s.Caller.Table(), past)
	return report
}

// checkWriters rejects the erasure of target and of the tenants' subjects in reached, if their values are
// under the prefixes of several writers, unless the caller has stated that they are one person's.
func (s *Service) checkWriters(ctx context.Context, target *Target, reached []namesake) error {
	if target.AllPrefixes {
		return nil
	}
	report := s.newPrefixReport(target)
	if !report.hasSeveralWriters() {
		return nil
	}

	// The erasure also covers the writes that another member has just acknowledged.
	if err := s.Caller.Barrier(); err != nil {
		return err
	}
	for _, n := range reached {
		if n.IsShared {
			report.add(n.Key)
		}
	}
	status, err := s.Ledger.SubjectStatus(target.ID)
	if err == nil {
		err = s.addValuePrefixes(ctx, NewStatus(target.ID, status), report)
	}

	switch {
	case len(report.Prefixes) > 1:
		return &RejectedError{Reason: Ambiguous, Detail: "nothing was erased: the subject has values under the prefixes of several writers, " +
			"such as " + report.describe() + "; if they all belong to one person, set all_prefixes"}
	case err != nil:
		// An erasure cannot be undone, so a search that has not finished must not pass.
		return &StepError{Err: err, Prefix: "nothing was erased, because the search for the writers of the subject's values failed: ",
			Suffix: "; try again, or if the name is one person everywhere, set all_prefixes"}
	}
	return nil
}

// hasSeveralWriters reports whether any two of the ledger's prefixes differ in their writers.
func (r *prefixReport) hasSeveralWriters() bool {
	var first []string
	for _, writers := range r.writers {
		if first == nil {
			first = writers
		}
		if !slices.Equal(first, writers) {
			return true
		}
	}
	return false
}

// describe names the prefixes with their writers.
func (r *prefixReport) describe() string {
	var places []string
	for _, p := range r.Prefixes {
		places = append(places, fmt.Sprintf("%s (%.80s)", humanize.Key(p.Prefix), strings.Join(p.Writers, " ")))
	}
	return strings.Join(places, ", ")
}

// addValuePrefixes adds a subject's readable values. It takes at most half of the time that ctx has left.
func (s *Service) addValuePrefixes(ctx context.Context, status Status, report *prefixReport) error {
	ctx, cancel := halveDeadline(ctx)
	defer cancel()
	if err := s.Turn.Admit(); err != nil {
		return err
	}
	defer s.Turn.End()
	search := s.SearchCallerKeys()
	search.AfterStep = ctx.Err
	pending := SubjectSet{status.SubjectID: true}
	visit := func(e *ledger.Entry, key erasure.KeyID) {
		if !status.IsErased(key) {
			report.add(string(e.Key))
		}
		if len(report.Prefixes) == min(len(report.writers), maxWriterPrefixes) {
			clear(pending)
		}
	}
	return search.runPass(searchPass{feed.OfSubjects, pending, visit})
}

// listWriters returns the sorted names of the writers of each prefix. A past writer counts only for a
// prefix that no current one has, so that an access key can be replaced under another name.
func listWriters(table *access.Table, past map[string][]string) map[string][]string {
	writers := make(map[string][]string)
	add := func(name string, prefixes []string) {
		for _, prefix := range prefixes {
			writers[prefix] = withName(writers[prefix], name)
		}
	}
	for _, k := range table.Keys() {
		if k.Role == access.Writer {
			add(writerName(&k), k.Prefixes)
		}
	}
	for _, name := range table.Tenants() { // also those without access keys
		add(name, table.Tenant(name).Prefixes)
	}
	for prefix, names := range past {
		if writers[prefix] == nil {
			writers[prefix] = names
		}
	}
	return writers
}

// withName returns the sorted names, including name. It does not modify names, which may be shared.
func withName(names []string, name string) []string {
	i, isListed := slices.BinarySearch(names, name)
	if isListed {
		return names
	}
	return slices.Insert(slices.Clip(names), i, name)
}

// writerName returns the name under which an access key counts as a writer.
func writerName(k *access.Key) string { return cmp.Or(k.Tenant, k.Name) }

// add adds the longest prefix of key that has writers, unless the report has the same writers already.
func (r *prefixReport) add(key string) {
	prefix := key[:min(len(key), access.MaxPrefixBytes)]
	for prefix != "" && r.writers[prefix] == nil {
		prefix = prefix[:len(prefix)-1]
	}
	writers := r.writers[prefix]
	isListed := slices.ContainsFunc(r.Prefixes, func(p writerPrefix) bool { return slices.Equal(p.Writers, writers) })
	if prefix != "" && !isListed && len(r.Prefixes) < maxWriterPrefixes {
		r.Prefixes = append(r.Prefixes, writerPrefix{prefix, writers})
		slices.SortFunc(r.Prefixes, func(a, b writerPrefix) int { return cmp.Compare(a.Prefix, b.Prefix) })
	}
}
