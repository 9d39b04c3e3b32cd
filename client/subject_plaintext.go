package client

import (
	"context"
	"iter"
)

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
