package client

import (
	"runtime/debug"
	"strings"
	"sync"
)

// userAgent returns the default User-Agent, which has the version of this module in the program.
var userAgent = sync.OnceValue(func() string {
	const module, product = "github.com/scribe-ledger/scribe", "scribe-ledger-go/"
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, m := range append(info.Deps, &info.Main) {
			if version, ok := strings.CutPrefix(m.Version, "v"); ok && m.Path == module {
				return product + version
			}
		}
	}
	return product + "devel"
})
