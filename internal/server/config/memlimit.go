package config

import (
	"path"
	"slices"
	"strconv"
	"strings"
)

// MemoryLimit is an amount of memory, and the file that states it. The zero Limit is none.
type MemoryLimit struct {
	Bytes int64
	File  string
}

// unlimited is below what cgroup v1 writes for no limit, whatever the size of a page.
const unlimited = 1 << 62

// FindMemoryLimit returns the lowest limit.
func FindMemoryLimit(readFile func(name string) ([]byte, error)) MemoryLimit {
	f := finder{readFile: readFile}
	f.consider("/proc/meminfo", "MemTotal:", 1<<10)
	for _, line := range f.lines("/proc/self/cgroup") {
		switch fields := strings.SplitN(line, ":", 3); { // id, controllers, group
		case len(fields) < 3:
		case fields[1] == "":
			for _, dir := range f.folders("cgroup2", fields[2]) {
				f.consider(path.Join(dir, "memory.max"), "", 1)
				f.consider(path.Join(dir, "memory.high"), "", 1) // beyond it the process is all but stopped
			}
		case hasMemory(fields[1]):
			for _, dir := range f.folders("cgroup", fields[2]) {
				f.consider(path.Join(dir, "memory.limit_in_bytes"), "", 1)
				f.consider(path.Join(dir, "memory.stat"), "hierarchical_memory_limit", 1) // covers groups above the mount
			}
		}
	}
	return f.lowest
}

func hasMemory(controllers string) bool {
	return slices.Contains(strings.Split(controllers, ","), "memory")
}

type finder struct {
	readFile func(name string) ([]byte, error)
	lowest   MemoryLimit
}

func (f *finder) lines(file string) []string {
	text, err := f.readFile(file)
	if err != nil {
		return nil
	}
	return strings.Split(string(text), "\n")
}

// consider takes the number of units that stands behind label in a file, if it is the lowest so far.
func (f *finder) consider(file, label string, unit int64) {
	for _, line := range f.lines(file) {
		rest, labelled := strings.CutPrefix(line, label)
		n, err := strconv.ParseInt(strings.TrimSpace(strings.TrimSuffix(rest, "kB")), 10, 64)
		if labelled && err == nil && n > 0 && n < unlimited/unit && (f.lowest.Bytes == 0 || n*unit < f.lowest.Bytes) {
			f.lowest = MemoryLimit{Bytes: n * unit, File: file}
		}
	}
}

// folders returns those of a group and of the groups above it, as far as they are mounted. A container often has its own group
// mounted as the root. The format is that of proc_pid_mountinfo(5).
func (f *finder) folders(fsType, group string) (dirs []string) {
	unescape := strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`).Replace
	for _, line := range f.lines("/proc/self/mountinfo") {
		before, after, _ := strings.Cut(line, " - ")
		mount, system := strings.Fields(before), strings.Fields(after)
		if len(mount) < 5 || len(system) < 3 || system[0] != fsType || fsType == "cgroup" && !hasMemory(system[2]) {
			continue
		}
		root, point := unescape(mount[3]), unescape(mount[4])
		below, ok := strings.CutPrefix(group+"/", strings.TrimSuffix(root, "/")+"/")
		if !ok || strings.HasPrefix(below, "../") {
			continue
		}
		for dir := path.Clean("/" + below); dir != "/"; dir = path.Dir(dir) {
			dirs = append(dirs, path.Join(point, dir))
		}
		dirs = append(dirs, point)
	}
	return dirs
}
