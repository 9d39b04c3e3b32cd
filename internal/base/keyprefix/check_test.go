package keyprefix

import (
	"errors"
	"testing"
)

func TestVerdictDependsOnTheUse(t *testing.T) {
	const accepted, ifConfirmed, never = "accepted", "accepted if confirmed", "never accepted"
	verdict := func(prefix string, use Use) string {
		rejection, isRejected := errors.AsType[*Error](Check(prefix, use, false))
		isAcceptedIfConfirmed := Check(prefix, use, true) == nil
		switch {
		case !isRejected:
			return accepted
		case rejection.CanConfirm != isAcceptedIfConfirmed:
			return "misleading"
		case isAcceptedIfConfirmed:
			return ifConfirmed
		}
		return never
	}

	for _, c := range []struct {
		prefixes []string
		want     [3]string // by Use
	}{
		{[]string{"", "a/", "a:", "a-", "a b/", "a\x00b/", "é/"}, [3]string{accepted, accepted, accepted}},
		{[]string{"a/4", "a", "café", "cafe\u0301", "顧客"}, [3]string{ifConfirmed, ifConfirmed, accepted}},
		{[]string{"a/\x00", "\x1ba/", "a\x7f"}, [3]string{ifConfirmed, ifConfirmed, accepted}},
		{[]string{" ", "a/ ", " a/", "a/\r", "a/\u00a0", "\ufeffa/", "a/\u200b"}, [3]string{ifConfirmed, never, never}},
	} {
		for _, prefix := range c.prefixes {
			got := [3]string{verdict(prefix, Selection), verdict(prefix, Grant), verdict(prefix, Index)}
			if got != c.want {
				t.Errorf("%q: got %q, want %q", prefix, got, c.want)
			}
		}
	}
}
