package userfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// Stdout is the name that selects standard output for a result. Callers handle it before Resolve.
const Stdout = "-"

// maxLinks is the number of links that Linux follows for one name.
const maxLinks = 40

// A Target is the file that a name led to when it was resolved. It need not exist.
type Target struct {
	// Path is the name after following links.
	Path string

	info     fs.FileInfo // nil if the file does not exist
	isStream bool
	owner    *owner // of the files that root creates for this target; nil if they stay the caller's
}

type owner struct{ uid, gid int }

// Resolve follows the links that name ends in, even to a file that does not exist yet. For root, it
// rejects another user's link unless that user owns the target, or the directory of a missing target.
func Resolve(name string) (Target, error) { return resolve(name, false) }

// resolve is Resolve. With isState, it stops at a link into a read-only mount.
func resolve(name string, isState bool) (Target, error) {
	info, err := os.Stat(name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return Target{}, err
	}
	t, links, err := followLinks(name)
	if err != nil {
		return Target{}, err
	}
	// A link such as /dev/fd/3 can lead to an open file without a name, which only the kernel finds.
	isUnnamed := info != nil && t.info == nil && len(links) > 0
	if isUnnamed {
		t = Target{Path: name, info: info}
	}
	if t.Exists() {
		t.isStream = isUnnamed || (!t.info.Mode().IsRegular() && !t.info.IsDir())
		t.owner = ownerToKeep(t.info)
	}
	if isState {
		links = t.stopBeforeReadOnlyMount(links)
	}

	for _, link := range links {
		if err := t.admitLink(name, link.info); err != nil {
			return Target{}, err
		}
	}
	return t, nil
}

// stopBeforeReadOnlyMount handles a target that nobody can write, such as the initial state in a ConfigMap.
// The last link that can be replaced becomes the target. It returns the links before the target.
func (t *Target) stopBeforeReadOnlyMount(links []link) []link {
	end := t.Path
	if !t.Exists() {
		end = directoryOf(t.Path)
	}
	if len(links) == 0 || t.isStream || !isOnReadOnlyMount(end) {
		return links
	}

	for i, last := range slices.Backward(links) {
		if !isOnReadOnlyMount(directoryOf(last.path)) {
			t.Path = last.path
			t.owner = ownerToKeep(last.info)
			return links[:i]
		}
	}
	return links
}

// ResolvePrivate is Resolve for a key file. Such a file is read again later, so it cannot be standard
// output, a pipe or a device.
func ResolvePrivate(name string) (Target, error) { return resolvePrivate(name, false) }

// ResolveState is ResolvePrivate for a state file. If the name leads into a read-only mount, the target is
// the link, so that reading follows it and saving replaces it. No other process can save through that link.
func ResolveState(name string) (Target, error) { return resolvePrivate(name, true) }

func resolvePrivate(name string, isState bool) (Target, error) {
	if name == Stdout {
		return Target{}, errors.New("a state or key file must be a regular file, and - means standard output; specify a file")
	}
	t, err := resolve(name, isState)
	if err != nil {
		return Target{}, err
	}
	if t.isStream || (t.Exists() && t.info.IsDir()) {
		return Target{}, fmt.Errorf("a state or key file must be a regular file, and %s is not; specify another file", name)
	}
	return t, nil
}

// A link is a symbolic link that a name leads through.
type link struct {
	path string
	info fs.FileInfo
}

// followLinks returns the end of a chain of links, and the links.
func followLinks(name string) (Target, []link, error) {
	var links []link
	for path := name; len(links) <= maxLinks; {
		info, err := os.Lstat(path)
		if errors.Is(err, fs.ErrNotExist) {
			return Target{Path: path}, links, nil
		}
		if err != nil {
			return Target{}, nil, err
		}
		if info.Mode()&fs.ModeSymlink == 0 {
			return Target{Path: path, info: info}, links, nil
		}
		links = append(links, link{path, info})
		path, err = readLink(path)
		if err != nil {
			return Target{}, nil, err
		}
	}
	return Target{}, nil, fmt.Errorf("%s: too many levels of symbolic links", name)
}

// readLink returns the path that a link points to. If its directory exists, the path has no ".."
// after a linked directory, so it can be cleaned without changing its meaning.
func readLink(link string) (string, error) {
	path, err := os.Readlink(link)
	if err != nil {
		return "", err
	}
	if !filepath.IsAbs(path) {
		path = directoryOf(link) + path
	}
	dir, err := filepath.EvalSymlinks(directoryOf(path))
	if err != nil {
		return path, nil // Using the path reports the error.
	}
	return filepath.Join(dir, filepath.Base(path)), nil
}

// directoryOf returns the directory of a path with a final separator. Unlike filepath.Dir, it keeps
// "..", which after a linked directory does not cancel the preceding element.
func directoryOf(path string) string {
	dir, _ := filepath.Split(path)
	if dir == "" {
		return "." + string(filepath.Separator)
	}
	return dir
}

// admitLink returns an error if a link would let its owner choose another user's file for root to
// write. A missing target becomes the file of the link's owner, so that the link stays usable.
func (t *Target) admitLink(name string, link fs.FileInfo) error {
	user := ownerToKeep(link)
	if user == nil || user.uid == 0 {
		return nil
	}
	if t.owner == nil {
		dir, err := os.Stat(directoryOf(t.Path))
		if err != nil {
			return err
		}
		t.owner = ownerToKeep(dir)
	}
	if t.owner.uid != user.uid {
		return fmt.Errorf("%s leads through a link of user %d to %s, which that user does not own; "+
			"specify the file itself, or run as that user", name, user.uid, t.Path)
	}
	return nil
}

// Exists reports whether the file existed when it was resolved.
func (t Target) Exists() bool { return t.info != nil }

// IsForeign reports whether the process runs as root, and the file is another user's.
func (t Target) IsForeign() bool { return t.owner != nil && t.owner.uid != 0 }

// IsStream reports whether the target is a pipe or a device, which is written to and never replaced.
func (t Target) IsStream() bool { return t.isStream }

// Mode returns the permissions of the file, or Public if it does not exist.
func (t Target) Mode() fs.FileMode {
	if !t.Exists() {
		return Public
	}
	return t.info.Mode().Perm()
}

// Sibling returns a new file beside the target, whose name has the suffix and whose owner is the
// target's. A link of that name is replaced, because the user did not choose the name.
func (t Target) Sibling(suffix string) Target {
	return Target{Path: t.Path + suffix, owner: t.owner}
}
