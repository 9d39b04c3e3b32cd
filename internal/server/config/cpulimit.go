package config

import (
	"math"
	"path"
	"strconv"
	"strings"
)

// FindCPULimit returns the number of cores that the process's cgroups allow, or infinity.
func FindCPULimit(readFile func(name string) ([]byte, error)) float64 {
	f := limitFinder{readFile: readFile}
	cores := math.Inf(1)
	for _, dir := range f.controllerDirs("cpu") {
		// Version 2 has the quota and the period in one file, and version 1 in two.
		var fields []string
		for _, name := range []string{"cpu.max", "cpu.cfs_quota_us", "cpu.cfs_period_us"} {
			fields = append(fields, strings.Fields(strings.Join(f.readLines(path.Join(dir, name)), " "))...)
		}
		if len(fields) != 2 {
			continue
		}

		// Without a limit, the quota is "max" or -1.
		quota, _ := strconv.ParseFloat(fields[0], 64)
		period, _ := strconv.ParseFloat(fields[1], 64)
		if quota > 0 && period > 0 {
			cores = min(cores, quota/period)
		}
	}
	return cores
}
