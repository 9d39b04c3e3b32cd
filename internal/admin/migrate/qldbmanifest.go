package migrate

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/lazy"
)

// listedName matches a data file in a final manifest, whether that is JSON or Ion text.
var listedName = lazy.Regexp(`([^"/]+\.(\d{1,18})-(\d{1,18})\.\w+)"`)

// A listing holds the blocks of each data file that a final manifest lists, by file name.
type listing map[string]blockRange

type blockRange struct{ first, last int64 }

// isExcluded reports whether the manifests rule out a file. An unlisted file is kept if it may extend
// the journal: it has a block that no listed file has, or is unreadable but starts or is named like a
// data file.
func (l listing) isExcluded(path string) bool {
	name, hasBlocks := plainName(path), false
	if _, ok := l[name]; ok || len(l) == 0 {
		return false
	}
	for b, err := range readBlocks(path) {
		if err != nil {
			return !hasBlocks && !dataName().MatchString(name)
		}
		hasBlocks = true
		if !l.hasBlock(*b.Address.SequenceNo) {
			return false
		}
	}
	return true
}

func (l listing) hasBlock(n int64) bool {
	for _, r := range l {
		if r.first <= n && n <= r.last {
			return true
		}
	}
	return false
}

// readManifests returns the listed files. It fails unless each export has a final manifest, whose
// files are all among paths.
func readManifests(manifests, paths []string) (listing, error) {
	listed, has := listing{}, map[string]bool{}
	for _, path := range paths {
		has[plainName(path)] = true
	}
	for _, path := range manifests {
		if export, ok := strings.CutSuffix(plainName(path), "started.manifest"); ok {
			if !slices.ContainsFunc(manifests, func(other string) bool {
				return strings.HasPrefix(plainName(other), export) && strings.HasSuffix(plainName(other), ".completed.manifest")
			}) {
				return nil, fmt.Errorf("%s has no completed.manifest, so the export or its download did not finish; "+
					"complete it, or name only the data files", path)
			}
			continue
		}
		if err := readLines(path, func(line []byte, _ int) error {
			for _, m := range listedName().FindAllSubmatch(line, -1) {
				if !has[string(m[1])] {
					return fmt.Errorf("%s lists %s, which is missing; download the whole export and name its directory", path, m[1])
				}
				first, _ := strconv.ParseInt(string(m[2]), 10, 64)
				last, _ := strconv.ParseInt(string(m[3]), 10, 64)
				listed[string(m[1])] = blockRange{first, last}
			}
			return nil
		}); err != nil {
			return nil, err
		}
	}
	return listed, nil
}
