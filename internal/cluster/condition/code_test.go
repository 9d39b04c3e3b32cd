package condition

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"syscall"
	"testing"

	"github.com/scribe-ledger/scribe/vfs"
)

type codedError Code

func (e codedError) Error() string   { return "coded" }
func (e codedError) Condition() Code { return Code(e) }

func TestOf(t *testing.T) {
	for _, c := range []struct {
		cause error
		want  Code
	}{
		{&fs.PathError{Op: "write", Err: syscall.ENOSPC}, DiskFull},
		{&fs.PathError{Op: "open", Err: syscall.EMFILE}, TooManyOpenFiles},
		{&fs.PathError{Op: "read", Err: syscall.EIO}, DiskError},
		{&fs.PathError{Op: "open", Err: syscall.EROFS}, DiskError},
		{&vfs.CorruptError{File: "f"}, Corrupt},
		{codedError(Fenced), Fenced},
		{codedError(""), Other},
		{errors.New("the disk is full"), Other}, // The text must not matter.
	} {
		if got := Of(fmt.Errorf("wrapped: %w", c.cause), Other); got != c.want {
			t.Errorf("Of(%v) = %q, want %q", c.cause, got, c.want)
		}
	}
}

func TestAllListsEveryCode(t *testing.T) {
	source, err := os.ReadFile("code.go")
	if err != nil {
		t.Fatal(err)
	}
	var declared []Code
	for _, match := range regexp.MustCompile(`Code = "(.*?)"`).FindAllSubmatch(source, -1) {
		declared = append(declared, Code(match[1]))
	}
	if !slices.Equal(All, declared) {
		t.Errorf("All is %v, but the codes are %v", All, declared)
	}
}

// TestEveryCodeReachesOneAlert evaluates the selectors of the shipped rules.
func TestEveryCodeReachesOneAlert(t *testing.T) {
	rules, err := os.ReadFile("../../../deploy/prometheus/alerts.yml")
	if err != nil {
		t.Fatal(err)
	}
	selectors := regexp.MustCompile(`expr: scribe_health_condition\{code(=~?|!~)"(.*)"\} == 1\n`).FindAllStringSubmatch(string(rules), -1)
	for _, code := range append([]Code{"of_a_later_version"}, All...) {
		alerts := 0
		for _, s := range selectors {
			if regexp.MustCompile("^(?:"+s[2]+")$").MatchString(string(code)) != (s[1] == "!~") {
				alerts++
			}
		}
		if alerts != 1 {
			t.Errorf("%d rules select %s", alerts, code)
		}
	}
}
