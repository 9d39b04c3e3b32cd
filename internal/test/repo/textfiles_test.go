package repo

import (
	"os"
	"regexp"
	"slices"
	"testing"
)

// TestUserFilesAreDecoded checks that code which reads a file outside the storage layers uses
// package plaintext, because a user may have saved that file on Windows.
func TestUserFilesAreDecoded(t *testing.T) {
	checked := []string{
		"client", "cmd", "httpapi", "witness", "internal/admin", "internal/base", "internal/payments", "internal/security",
		"internal/server", "internal/storage/objopen",
	}
	exempt := []string{
		// These pass the contents to a parser that decodes them.
		"internal/server/config/readfile.go", "internal/server/wiring/signing.go",
		"internal/admin/doctor/local.go", "internal/base/diag/scrub.go", "internal/security/certs/files.go",
		"internal/security/trust/file.go", "internal/storage/objopen/credentials.go", "internal/security/masterkey/source.go",
		// These read values, which are stored byte for byte, and imports, which have encodings.
		"cmd/scribe/app_environment.go", "internal/admin/bulk", "internal/admin/migrate",
		// These read files that the programs or the kernel wrote.
		"cmd/scribe-cluster/process.go", "cmd/scribe-demo", "cmd/scribe-node/recoverykey.go",
		"internal/server/wiring/location.go", "cmd/scribe/audit_tamper.go", "internal/admin/audit", "internal/admin/doctor/localdir.go",
		"internal/admin/doctor/pack.go", "internal/admin/fsck", "internal/admin/inspect",
		"internal/security/signer/sources.go", "internal/security/trust/hashes.go",
		"cmd/scribe/read_readers.go", "internal/security/readlog",
		"cmd/scribe-node/coredump_linux.go", "internal/security/signer/checkpointuse.go", "internal/admin/holdexpiry/state.go",
	}
	readsFile := regexp.MustCompile(`\b(os\.Open|os\.ReadFile|vfs\.ReadFile)\b`)
	skipsBlocks := regexp.MustCompile(`\b(pem\.Decode|AppendCertsFromPEM|tls\.(Load)?X509KeyPair)\(`)
	for _, f := range sourceFiles(t) {
		if f.isTest {
			continue
		}
		text, err := os.ReadFile(f.name)
		if err != nil {
			t.Fatal(err)
		}
		if isUnder(f.name, checked) && !isUnder(f.name, exempt) && readsFile.Match(text) &&
			!slices.Contains(f.imports, module+"internal/base/plaintext") {
			t.Errorf("%s reads a file without package plaintext; decode the contents, or exempt it in this test", f.name)
		}
		if call := skipsBlocks.Find(text); call != nil && f.name != "internal/security/certs/pem.go" {
			t.Errorf("%s calls %s), which skips malformed PEM blocks; use package certs", f.name, call)
		}
	}
}
