package main

import (
	"cmp"
	"fmt"
	"os"
	"strings"
)

type position struct{ line, column int }

func (p position) isBefore(q position) bool {
	return cmp.Or(p.line-q.line, p.column-q.column) < 0
}

// A block is a run of statements without a branch.
type block struct{ start, end position }

// coverage maps each block of one file to whether a test has run it.
type coverage map[block]bool

// hasRun reports whether a test has run the block that contains at.
func (c coverage) hasRun(at position) bool {
	for b, hasRun := range c {
		if hasRun && !at.isBefore(b.start) && at.isBefore(b.end) {
			return true
		}
	}
	return false
}

// readProfiles merges profiles of go test -coverprofile, and returns the coverage of each file.
func readProfiles(profiles []string) (map[string]coverage, error) {
	files := make(map[string]coverage)
	for _, profile := range profiles {
		text, err := os.ReadFile(profile)
		if err != nil {
			return nil, err
		}

		for line := range strings.Lines(string(text)) {
			file, numbers, _ := strings.Cut(line, ":")
			if file == "mode" {
				continue
			}
			var b block
			var statements, runs int
			_, err := fmt.Sscanf(numbers, "%d.%d,%d.%d %d %d",
				&b.start.line, &b.start.column, &b.end.line, &b.end.column, &statements, &runs)
			if err != nil {
				return nil, fmt.Errorf("%s: invalid line %q: %w", profile, line, err)
			}

			if files[file] == nil {
				files[file] = make(coverage)
			}
			files[file][b] = files[file][b] || runs > 0
		}
	}
	return files, nil
}
