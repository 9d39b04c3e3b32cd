package config

import (
	"path"
	"slices"
	"strconv"
	"strings"
)

// MemoryLimit is a memory limit and the file it was read from. The zero value means no limit.
type MemoryLimit struct {
	Bytes int64
	File  string
}

// unlimited is the threshold at which a memory limit is ignored. For any page size, it is below the
// value that cgroup v1 reports when there is no limit.
const unlimited = 1 << 62

// FindMemoryLimit returns the lowest of the machine's memory and the applicable cgroup limits.
func FindMemoryLimit(readFile func(name string) ([]byte, error)) MemoryLimit {
	f := limitFinder{readFile: readFile}
	f.readLimit("/proc/meminfo", "MemTotal:", 1<<10)
	for _, dir := range f.controllerDirs("memory") {
		f.readLimit(path.Join(dir, "memory.max"), "", 1)
		f.readLimit(path.Join(dir, "memory.high"), "", 1) // above it, the process is heavily throttled

		// These are the files of version 1.
		f.readLimit(path.Join(dir, "memory.limit_in_bytes"), "", 1)
		f.readLimit(path.Join(dir, "memory.stat"), "hierarchical_memory_limit", 1) // covers groups above the mount
	}
	return f.lowest
}

type limitFinder struct {
	readFile func(name string) ([]byte, error)
	lowest   MemoryLimit
}

func (f *limitFinder) readLines(file string) []string {
	text, err := f.readFile(file)
	if err != nil {
		return nil
	}
	return strings.Split(string(text), "\n")
}

// readLimit parses the number that follows label in file, multiplies it by unit, and records it if
// it is the lowest limit so far.
func (f *limitFinder) readLimit(file, label string, unit int64) {
	for _, line := range f.readLines(file) {
		rest, labelled := strings.CutPrefix(line, label)
		n, err := strconv.ParseInt(strings.TrimSpace(strings.TrimSuffix(rest, "kB")), 10, 64)
		if labelled && err == nil && n > 0 && n < unlimited/unit && (f.lowest.Bytes == 0 || n*unit < f.lowest.Bytes) {
			f.lowest = MemoryLimit{Bytes: n * unit, File: file}
		}
	}
}

// controllerDirs returns the directories, of both cgroup versions, in which a controller can limit the process.
func (f *limitFinder) controllerDirs(controller string) (dirs []string) {
	for _, line := range f.readLines("/proc/self/cgroup") {
		switch fields := strings.SplitN(line, ":", 3); { // id, controllers, group
		case len(fields) < 3:
		case fields[1] == "":
			dirs = append(dirs, f.cgroupDirs("cgroup2", controller, fields[2])...)
		case hasController(fields[1], controller):
			dirs = append(dirs, f.cgroupDirs("cgroup", controller, fields[2])...)
		}
	}
	return dirs
}

func hasController(list, controller string) bool {
	return slices.Contains(strings.Split(list, ","), controller)
}

// cgroupDirs returns the mounted directories of a cgroup and its ancestors. A container often has
// its own group mounted as the root. The mount table's format is described in
// proc_pid_mountinfo(5).
func (f *limitFinder) cgroupDirs(fsType, controller, group string) (dirs []string) {
	unescape := strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`).Replace
	for _, line := range f.readLines("/proc/self/mountinfo") {
		before, after, _ := strings.Cut(line, " - ")
		mount, system := strings.Fields(before), strings.Fields(after)
		if len(mount) < 5 || len(system) < 3 || system[0] != fsType || (fsType == "cgroup" && !hasController(system[2], controller)) {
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
