package client

import (
	"strings"
	"sync"

	"github.com/scribe-ledger/scribe/internal/base/release"
)

// userAgent returns the default User-Agent, which has the version of this module in the program.
var userAgent = sync.OnceValue(func() string {
	return "scribe-ledger-go/" + strings.TrimPrefix(release.Version(), "v")
})
