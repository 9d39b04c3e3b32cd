package ownership

import (
	"slices"
	"strings"
	"testing"
)

func TestMarks(t *testing.T) {
	marks := func(cluster, boot, store string) []Mark {
		h := Host{ClusterID: cluster, Machine: Machine{Boot: boot}, IsOnDataDisk: func(s string) bool { return strings.HasPrefix(s, "dir:") }}
		return h.Marks(store)
	}
	owner := append(marks("a", "k:1:1", "s3://archive"), marks("a", "k:1:1", "dir:/keys")...)
	for name, c := range map[string]struct {
		marks    []Mark
		isShared bool
	}{
		"restarted process":            {marks("a", "k:1:1", ""), true},
		"member on another machine":    {marks("a", "l:1:1", "s3://archive"), true},
		"member on the same machine":   {marks("a", "k:1:2", "dir:/keys"), true},
		"successor with the archive":   {marks("b", "l:1:1", "s3://archive"), true},
		"successor without the stores": {marks("b", "k:1:1", ""), false},
		"copy with its own archive":    {marks("a", "k:1:2", "s3://staging"), false},
		"image of the machine":         {marks("a", "l:1:1", "dir:/keys"), false},
	} {
		if got := slices.ContainsFunc(c.marks, func(m Mark) bool { return slices.Contains(owner, m) }); got != c.isShared {
			t.Errorf("%s shares a mark with the owner: %v", name, got)
		}
	}
}

func TestHomes(t *testing.T) {
	homes := func(place string, adapters ...string) []Mark {
		return (&Host{Machine: Machine{Place: place}, Adapters: adapters}).Homes()
	}
	for name, c := range map[string]struct {
		was, now []Mark
		isShared bool
	}{
		"reboot":                  {homes("db", "a"), homes("db", "a"), true},
		"added adapter":           {homes("db", "b"), homes("db", "a", "b"), true},
		"container":               {homes("db"), homes("db"), true},
		"image of the machine":    {homes("db", "a"), homes("db", "b"), false},
		"copy on the same server": {homes("db", "a"), homes("staging", "a"), false},
	} {
		if got := slices.ContainsFunc(c.now, func(m Mark) bool { return slices.Contains(c.was, m) }); got != c.isShared {
			t.Errorf("%s shares a home with the owner: %v", name, got)
		}
	}
}
