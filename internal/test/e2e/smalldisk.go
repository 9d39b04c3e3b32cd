package e2e

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// SmallDisk is a tmpfs of a few megabytes.
type SmallDisk struct {
	holder *exec.Cmd // keeps the mount namespace alive; nil if the mount is in the test's namespace
	mount  string    // mount point in that namespace
	Enter  []string  // command prefix that enters the namespace
}

// MountSmallDisk mounts a tmpfs in a new mount namespace, in a user namespace or with sudo,
// whichever the machine allows. If none works, the test fails instead of being skipped.
func MountSmallDisk(t *testing.T, size string) *SmallDisk {
	t.Helper()
	d, alone := holdSmallDisk(t, size)
	if alone == nil {
		return d
	}
	d, mapped := holdSmallDisk(t, size, "-U", "-r")
	if mapped == nil {
		return d
	}
	d, asked := sudoSmallDisk(t, size)
	if asked == nil {
		return d
	}
	t.Fatalf("this test needs a small tmpfs, and may not mount one here: run it as root, or where user namespaces may be "+
		"made or sudo asks for no password (in a container: with CAP_SYS_ADMIN)\nin a mount namespace: %v\n"+
		"in a user namespace: %v\nwith sudo: %v", alone, mapped, asked)
	return nil
}

// holdSmallDisk mounts a tmpfs in a mount namespace that a process holds until the test ends.
func holdSmallDisk(t *testing.T, size string, flags ...string) (*SmallDisk, error) {
	t.Helper()
	d := &SmallDisk{mount: t.TempDir()}
	script := fmt.Sprintf("mount -t tmpfs -o size=%s none %s && echo mounted && exec cat", size, d.mount)
	d.holder = exec.Command("unshare", append(flags, "-m", "sh", "-c", script)...)
	in, err := d.holder.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	printed, complaint := &Output{}, &Output{}
	d.holder.Stdout, d.holder.Stderr = printed, complaint
	if err := d.holder.Start(); err != nil {
		return nil, err
	}
	ended := make(chan struct{})
	go func() {
		_ = d.holder.Wait()
		close(ended)
	}()
	t.Cleanup(func() {
		in.Close()
		<-ended
	})
	for {
		_, grown := printed.Find("mounted")
		if grown == nil {
			break
		}
		select {
		case <-grown:
		case <-ended:
			return nil, fmt.Errorf("%v: %s", d.holder.ProcessState, strings.TrimSpace(complaint.Tail(1<<10)))
		}
	}
	d.Enter = []string{"nsenter", "-t", fmt.Sprint(d.holder.Process.Pid), "-m"}
	if len(flags) > 0 {
		d.Enter = append(d.Enter, "-U", "--preserve-credentials")
	}
	return d, nil
}

// sudoSmallDisk mounts a tmpfs visible to all processes until the test ends.
func sudoSmallDisk(t *testing.T, size string) (*SmallDisk, error) {
	t.Helper()
	d := &SmallDisk{mount: t.TempDir()}
	sudo := func(args ...string) error {
		if out, err := exec.Command("sudo", append([]string{"-n"}, args...)...).CombinedOutput(); err != nil {
			return fmt.Errorf("%w: %s", err, bytes.TrimSpace(out))
		}
		return nil
	}
	options := fmt.Sprintf("size=%s,mode=0700,uid=%d,gid=%d", size, os.Getuid(), os.Getgid())
	if err := sudo("mount", "-t", "tmpfs", "-o", options, "none", d.mount); err != nil {
		return nil, err
	}
	t.Cleanup(func() {
		if err := sudo("umount", d.mount); err != nil {
			t.Error(err)
		}
	})
	return d, nil
}

// Inside returns a path on the disk as seen from its namespace.
func (d *SmallDisk) Inside(name string) string { return filepath.Join(d.mount, name) }

// Outside returns a path on the disk as seen from the test.
func (d *SmallDisk) Outside(name string) string {
	if d.holder == nil {
		return d.Inside(name)
	}
	return filepath.Join("/proc", fmt.Sprint(d.holder.Process.Pid), "root", d.mount, name)
}

// Fill uses up all free space.
func (d *SmallDisk) Fill(t *testing.T) {
	t.Helper()
	f, err := os.OpenFile(d.Outside("ballast"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for piece := make([]byte, 64<<10); len(piece) > 0; {
		if _, err := f.Write(piece); errors.Is(err, syscall.ENOSPC) {
			piece = piece[:len(piece)/2]
		} else if err != nil {
			t.Fatal(err)
		}
	}
}

// Consume creates a file of the given size and returns its name.
func (d *SmallDisk) Consume(t *testing.T, bytes int) string {
	t.Helper()
	name := d.Outside("other")
	if err := os.WriteFile(name, make([]byte, bytes), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// FreeBytes returns the free space.
func (d *SmallDisk) FreeBytes(t *testing.T) uint64 {
	t.Helper()
	var st unix.Statfs_t
	if err := unix.Statfs(d.Outside("."), &st); err != nil {
		t.Fatal(err)
	}
	return st.Bavail * uint64(st.Bsize)
}

// Free releases the space that fill used.
func (d *SmallDisk) Free(t *testing.T) {
	t.Helper()
	if err := os.Remove(d.Outside("ballast")); err != nil {
		t.Fatal(err)
	}
}
