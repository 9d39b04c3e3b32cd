package config

import (
	"slices"
	"strings"
)

// Error describes an invalid configuration in a single line. The process should exit with status 2.
type Error struct {
	Source  string // "scribe.toml:12", "environment", "command line"
	Key     string // the offending key, variable or flag; empty if the whole source is invalid
	Problem string // the problem and the expected value; never contains a secret
}

func (e *Error) Error() string {
	parts := make([]string, 0, 3)
	for _, s := range []string{e.Source, e.Key, e.Problem} {
		if s != "" {
			parts = append(parts, strings.Join(strings.Fields(s), " "))
		}
	}
	return strings.Join(parts, ": ")
}

// maxCompared limits the length of the name that closestMatch compares. Valid names are much
// shorter.
const maxCompared = 80

// closestMatch returns the candidate with the smallest edit distance from name. It prefers
// candidates with the same last component, so that a key in the wrong section is matched to the
// right section.
func closestMatch(name string, candidates []string) string {
	name = strings.ToLower(name)
	if len(name) > maxCompared {
		name = name[:maxCompared]
	}
	best, bestCost := "", 1<<30
	for _, c := range slices.Sorted(slices.Values(candidates)) {
		cost := editDistance(name, strings.ToLower(c))
		if lastPart(name) != lastPart(c) {
			cost += 2 * maxCompared // rank after every candidate whose last component matches
		}
		if cost < bestCost {
			best, bestCost = c, cost
		}
	}
	return best
}

func lastPart(key string) string { return key[strings.LastIndexByte(key, '.')+1:] }

// editDistance returns the Levenshtein distance between a and b.
func editDistance(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			cost := diagonal
			if a[i] != b[j] {
				cost++
			}
			diagonal = row[j+1]
			row[j+1] = min(cost, row[j]+1, row[j+1]+1)
		}
	}
	return row[len(b)]
}
