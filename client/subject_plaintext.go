package client

import (
	"cmp"
	"context"
	"fmt"
	"iter"
)

// maxPlaintextExamples limits Plaintext.Examples.
const maxPlaintextExamples = 10

// Plaintext counts the versions that an erasure or a closing leaves readable: the puts without a subject,
// under the keys that have had an erased subject. It is the server's claim.
type Plaintext struct {
	Count    int                `json:"count"`
	Examples []PlaintextVersion `json:"examples"` // up to 10, of keys that the caller may list
	// SearchedFrom is the seq before which the subject's values were skipped; see EraseOptions.ScanOlder.
	SearchedFrom uint64 `json:"searched_from,omitempty"`
	// Incomplete, unless it is empty, states why the search has failed. Count is then a lower bound.
	Incomplete string `json:"incomplete,omitempty"`
}

// A PlaintextVersion is a put that no erasure affects.
type PlaintextVersion struct {
	Seq       uint64 `json:"seq"`
	Key       string `json:"key"`        // for display: invalid UTF-8 is replaced
	SubjectID string `json:"subject_id"` // that the key has had, for [Client.PlaintextVersions]
}

// A PlaintextError indicates that an erasure or a closing has taken effect, but leaves versions in
// plaintext, or that the search for them has failed. The option AcceptPlaintext accepts both.
type PlaintextError struct {
	Plaintext Plaintext
	Receipt   *ErasureReceipt // of an erasure, verified
	Closure   *TenantClosure  // of a closing
}

func (e *PlaintextError) Error() string {
	done := "the subject was erased"
	if e.Closure != nil {
		done = "the tenant was closed"
	}

	if e.Plaintext.Count == 0 {
		return fmt.Sprintf("%s, but the search for versions in plaintext failed: %s; try again, or use the option AcceptPlaintext",
			done, e.Plaintext.Incomplete)
	}
	versions := "versions"
	if e.Plaintext.Count == 1 {
		versions = "version"
	}
	return fmt.Sprintf("%s, but keys that had a subject still have %d %s in plaintext, which nothing can remove; "+
		"to accept that, use the option AcceptPlaintext", done, e.Plaintext.Count, versions)
}

// mayRemain reports whether the search has found plaintext, or could not rule it out.
func (p *Plaintext) mayRemain() bool { return p.Count > 0 || p.Incomplete != "" }

// A plaintextPart is the count in one response.
type plaintextPart struct {
	Plaintext
	Next string `json:"next"`
}

// add adds the part of one response, which is nil if the response has none.
func (p *Plaintext) add(part *plaintextPart) {
	if part == nil {
		// The absence of a count must not pass for a count of 0.
		p.Incomplete = "the node does not count plaintext, and must be upgraded"
		return
	}

	p.Count += part.Count
	p.Examples = append(p.Examples, part.Examples...)
	p.Examples = p.Examples[:min(len(p.Examples), maxPlaintextExamples)]
	p.SearchedFrom = max(p.SearchedFrom, part.SearchedFrom)
	p.Incomplete = cmp.Or(p.Incomplete, sanitizeText(part.Incomplete))
}

// finishPlaintextSearch returns the sum of the part that came with an erasure and of all that follow it.
// The erasure has succeeded, so an error only makes the sum incomplete.
func (c *Client) finishPlaintextSearch(ctx context.Context, part *plaintextPart) *Plaintext {
	sum := &Plaintext{Examples: []PlaintextVersion{}}
	sum.add(part)
	for part != nil && part.Next != "" {
		var err error
		part, err = c.fetchPlaintextPart(ctx, part.Next)
		if err != nil {
			sum.Incomplete = err.Error()
			break
		}
		sum.add(part)
	}
	return sum
}

func (c *Client) fetchPlaintextPart(ctx context.Context, cursor string) (*plaintextPart, error) {
	const path = subjectsPath + "/plaintext"
	part := new(plaintextPart)
	if err := c.postErasure(ctx, path, map[string]string{"cursor": cursor}, false, part); err != nil {
		return nil, err
	}
	if part.Next == cursor {
		return nil, &ProtocolError{Path: path, Problem: "the cursor does not advance"}
	}
	return part, nil
}

// PlaintextVersions iterates over the puts that no erasure of a subject affects, because they have
// no subject, although another version of their key has this one. It omits their values. With
// Options.Verifiers, the history of each key is proven, but the set of keys is the server's claim.
func (c *Client) PlaintextVersions(ctx context.Context, subjectID string) iter.Seq2[*Entry, error] {
	return c.SearchPlaintext(ctx, subjectID, nil)
}

// SearchPlaintext is like PlaintextVersions, with skipped as in [SubjectRecordsOptions].
func (c *Client) SearchPlaintext(ctx context.Context, subjectID string, skipped func(from uint64)) iter.Seq2[*Entry, error] {
	return listOf(func(yield func(*Entry) bool) error {
		seen := make(map[string]bool)
		return c.direct().walkRecords(ctx, Subject{ID: subjectID}, newPlaintextWalk(skipped), func(page []*Entry) (bool, error) {
			return c.yieldPlaintext(ctx, page, seen, yield)
		})
	})
}

// CountPlaintext returns the number of versions that SearchPlaintext would list, and the first
// maxExamples of them. It takes a request per page of keys instead of one per key, because it
// accepts the server's count. With an error, the count is a lower bound.
func (c *Client) CountPlaintext(
	ctx context.Context, subjectID string, maxExamples int, skipped func(from uint64),
) (count int, examples []*Entry, _ error) {
	seen := make(map[string]bool)
	w := newPlaintextWalk(skipped)
	needsHistories := func() bool { return !w.hasPlaintextCount || len(examples) < maxExamples }
	err := c.direct().walkRecords(ctx, Subject{ID: subjectID}, w, func(page []*Entry) (wantsMore bool, err error) {
		found := 0
		if needsHistories() {
			_, err = c.yieldPlaintext(ctx, page, seen, func(version *Entry) bool {
				found++
				if len(examples) < maxExamples {
					examples = append(examples, version)
				}
				return needsHistories()
			})
		}
		count += max(found, w.plaintextCount)
		return true, err
	})
	return count, examples, err
}

func newPlaintextWalk(skipped func(from uint64)) *recordsWalk {
	return &recordsWalk{o: SubjectRecordsOptions{KeysOnly: true, Skipped: skipped}, wantsPlaintextKeys: true}
}

// yieldPlaintext yields the plaintext versions of those keys of a page that are not in seen, and adds
// the keys to seen.
func (c *Client) yieldPlaintext(
	ctx context.Context, page []*Entry, seen map[string]bool, yield func(*Entry) bool,
) (wantsMore bool, _ error) {
	for _, e := range page {
		if seen[e.Key] {
			continue
		}
		seen[e.Key] = true
		for version, err := range c.History(ctx, e.Key, HistoryOptions{}) {
			if err != nil {
				return false, err
			}
			isPlaintext := version.Op == OpPut && version.SubjectID == ""
			if isPlaintext && !yield(version) {
				return false, nil
			}
		}
	}
	return true, nil
}
