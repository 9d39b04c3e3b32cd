package privacy

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/ledger"
)

// Remains describes what stays readable when the keys of subjects are destroyed.
type Remains struct {
	Summary        string              `json:"summary"`
	ClearFields    map[string][]string `json:"clear_fields"`
	DroppedIndexes []uint32            `json:"dropped_indexes,omitempty"`
	Incomplete     string              `json:"incomplete,omitempty"` // the reason
}

// describeRemains describes what stays readable under the prefixes, or in the whole ledger if there are
// none. It follows an irreversible change, so an error only makes the result incomplete.
func (s *Service) describeRemains(prefixes []string) *Remains {
	out := &Remains{ClearFields: make(map[string][]string)}
	sentences := []string{"The entries' keys, sizes, times and writers remain readable, and so do values without a subject."}
	for _, x := range s.Ledger.Indexes().All() {
		paths := ListClearPaths(&x)
		overlaps := func(prefix string) bool {
			return strings.HasPrefix(prefix, x.Prefix) || strings.HasPrefix(x.Prefix, prefix)
		}
		if len(paths) > 0 && (len(prefixes) == 0 || slices.ContainsFunc(prefixes, overlaps)) {
			out.ClearFields[x.Name] = paths
			sentences = append(sentences, fmt.Sprintf("The index %s keeps these fields in clear: %s.", x.Name, strings.Join(paths, ", ")))
		}
	}
	dropped, err := findDroppedClearIndexes(s.Ledger)
	out.DroppedIndexes = dropped
	if len(dropped) > 0 {
		sentences = append(sentences, "The rows of a dropped index may also keep fields in clear.")
	}
	if err != nil {
		out.Incomplete = s.DescribeError(err)
		sentences = append(sentences, "The dropped indexes could not be checked for fields in clear.")
	}
	out.Summary = strings.Join(sentences, " ")
	return out
}

// ListClearPaths returns the fields of encrypted documents that an index keeps in clear.
func ListClearPaths(x *index.Index) (paths []string) {
	for _, f := range x.Fields[:x.NewestSupplement().Clear] {
		paths = append(paths, f.Path)
	}
	return paths
}

// findDroppedClearIndexes returns the ids of the dropped indexes that had declared fields in clear.
func findDroppedClearIndexes(reader Ledger) (ids []uint32, _ error) {
	for _, id := range reader.Indexes().DroppedIDs() {
		declaration, err := reader.Peek(index.DeclarationKey(id), ledger.Selector{})
		if errors.As(err, new(*ledger.NotFoundError)) {
			continue
		}
		if err != nil {
			return ids, err
		}
		if index.ParseDeclaration(declaration.ContentType).Clear > 0 {
			ids = append(ids, id)
		}
	}
	return ids, nil
}
