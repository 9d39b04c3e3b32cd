package client

import (
	"errors"
	"fmt"
	"iter"
	"strings"
)

// ErrIncomplete ends a list, and comes with an evidence file, if a filter or an index could
// not evaluate some documents. The entries are correct, but the result may lack documents that the
// caller meant to select. The option AllowIncomplete accepts such a result.
var ErrIncomplete = errors.New("the result may be incomplete")

// incompleteError returns the ErrIncomplete with these causes.
func incompleteError(causes ...string) error {
	return fmt.Errorf("%w: %s; to accept such a result, use the option AllowIncomplete", ErrIncomplete, strings.Join(causes, "; "))
}

// An omissions collects the reasons why one iteration over a list may omit documents.
type omissions struct {
	unreadable unreadableValues
	uncovered  string // the result of IndexCoverage.describeOmission
}

// check returns an ErrIncomplete if there is any reason. The error replaces the filter's warnings.
func (o *omissions) check() error {
	causes := o.unreadable.takeWarnings()
	if o.uncovered != "" {
		causes = append(causes, o.uncovered)
	}
	if len(causes) == 0 {
		return nil
	}
	return incompleteError(causes...)
}

// requireComplete returns the list that open starts. If that list has noted omissions in
// its sender, it ends with an ErrIncomplete, unless allowsIncomplete is set. A list that ends at its
// limit fails too, because an omitted document may belong before the last result.
func (c *Client) requireComplete(
	allowsIncomplete bool, open func(via sender) iter.Seq2[*Entry, error],
) iter.Seq2[*Entry, error] {
	return listOf(func(yield func(*Entry) bool) error {
		via := c.direct()
		via.omissions = &omissions{unreadable: unreadableValues{hint: c.opts.Hint}}
		defer via.omissions.unreadable.report()

		for e, err := range open(via) {
			if err != nil {
				return err
			}
			if !yield(e) {
				return nil
			}
		}

		if allowsIncomplete {
			return nil
		}
		return via.omissions.check()
	})
}

// describeOmission returns why the answer of an index may omit a readable document, or "" if it cannot.
func (v IndexCoverage) describeOmission(index string) string {
	switch {
	case v.IsComplete() || v.OnlyErased:
		return ""
	case v.Uncovered == 0:
		return "the index " + index + " cannot count the documents that it omits; rebuild it if it has no supplement"
	}

	count := fmt.Sprint(v.Uncovered)
	if !v.Exact {
		count = "at least " + count
	}
	return fmt.Sprintf("the index %s could not evaluate %s of the documents; list the uncovered documents, and correct them", index, count)
}

// checkComplete returns an ErrIncomplete if f is the answer to a query that may omit a readable document.
func (f *EvidenceFile) checkComplete() error {
	if f.Index == nil {
		return nil
	}
	cause := f.Index.Coverage.describeOmission(f.Claim.Query.Index)
	if cause == "" {
		return nil
	}
	return fmt.Errorf("%w: %s", ErrIncomplete, cause)
}
