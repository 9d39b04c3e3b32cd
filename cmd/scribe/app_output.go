package main

import (
	"io"
	"io/fs"
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/userfile"
)

// isStdout reports whether a result's name means standard output. Opening such a name would replace the file
// that standard output is redirected to, or mix the result with the command's report.
func isStdout(name string) bool {
	return slices.Contains([]string{userfile.Stdout, "/dev/stdout", "/dev/fd/1", "/proc/self/fd/1"}, name)
}

// reserveStdout prepares for results with the given file names. If one of them is -, everything else
// that the command prints goes to standard error from now on. A command that prints or prompts before
// it writes its result must call reserveStdout first.
func (pr *printer) reserveStdout(names ...string) error {
	var isTaken bool
	for _, name := range names {
		if !isStdout(name) {
			continue
		}
		if isTaken {
			return &usageError{"only one result can go to standard output; specify a file for the other"}
		}
		isTaken = true
	}
	if isTaken {
		pr.resultStream()
	}
	return nil
}

// resultStream returns standard output, and sends everything else that is printed to standard error.
func (pr *printer) resultStream() io.Writer {
	if pr.reserved == nil {
		pr.reserved, pr.stdout = pr.stdout, pr.stderr
	}
	return pr.reserved
}

// writeResult writes a result to standard output for -, and otherwise by calling write.
func (pr *printer) writeResult(name string, content userfile.Content, write func(userfile.Target, userfile.Content) error) error {
	if isStdout(name) {
		return content(pr.resultStream())
	}
	target, err := userfile.Resolve(name)
	if err != nil {
		return err
	}
	return write(target, content)
}

// overwriteResult writes a value, a proof or a receipt in place, because its directory may be read-only.
// A new file gets mode.
func (pr *printer) overwriteResult(name string, mode fs.FileMode, data []byte) error {
	return pr.writeResult(name, userfile.Bytes(data), func(target userfile.Target, content userfile.Content) error {
		return target.Overwrite(mode, content)
	})
}

// replaceResult atomically replaces a file with a result that only its owner can read.
func (pr *printer) replaceResult(name string, content userfile.Content) error {
	return pr.writeResult(name, content, func(target userfile.Target, content userfile.Content) error {
		return target.Replace(userfile.Private, content)
	})
}

// isStream reports whether a result of this name goes to standard output, a pipe or a device.
func isStream(name string) bool {
	target, err := userfile.Resolve(name)
	return isStdout(name) || (err == nil && target.IsStream())
}
