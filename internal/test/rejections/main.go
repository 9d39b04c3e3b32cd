package main

import (
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
)

const module = "github.com/scribe-ledger/scribe/"

func main() {
	untested, err := run(os.Args[1:], os.Stdout)
	if err != nil {
		fmt.Fprintln(os.Stderr, "rejections:", err)
		os.Exit(2)
	}
	if untested > 0 {
		os.Exit(1)
	}
}

// run prints the untested rejections and a summary, and returns their number.
func run(profiles []string, out io.Writer) (untested int, _ error) {
	files, err := readProfiles(profiles)
	if err != nil {
		return 0, err
	}

	var total, excused int
	for _, name := range slices.Sorted(maps.Keys(files)) {
		file := strings.TrimPrefix(name, module)
		rule, isVerifier := rules[path.Dir(file)]
		if !isVerifier {
			continue
		}
		rejections, err := findRejections(file, rule)
		if err != nil {
			return 0, err
		}

		total += len(rejections)
		for _, r := range rejections {
			switch {
			case files[name].hasRun(r.at):
			case r.isExcused:
				excused++
			default:
				untested++
				fmt.Fprintf(out, "%s:%d: %s\n", file, r.at.line, r.text)
			}
		}
	}
	if total == 0 {
		return 0, fmt.Errorf("the profiles %q cover no verifier", profiles)
	}

	fmt.Fprintf(out, "Go: %d rejections, %d unreachable, %d without a test\n", total, excused, untested)
	return untested, nil
}
