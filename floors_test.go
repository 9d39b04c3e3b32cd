package scribe_test

import (
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

const module = "github.com/scribe-ledger/scribe/"

// floors says which of our packages each one may import. An import goes down: to a package of a lower floor, and only to
// one named here. docs/internals/architecture.md shows the same table with the reasons.
var floors = map[string]struct {
	floor int
	may   []string
}{
	"internal/base/buildinfo":   {0, nil},
	"internal/cluster/clock":    {0, nil},
	"internal/admin/dataset":    {0, nil},
	"internal/server/httpfield": {0, nil},
	"internal/base/inflight":    {0, nil},
	"internal/storage/fileuse":  {0, nil},
	"internal/server/memlimit":  {0, nil},
	"merkle":                    {0, nil},
	"internal/base/metricset":   {0, nil},
	"internal/base/humanize":    {0, nil},
	"internal/base/quota":       {0, nil},
	"internal/base/ratelimit":   {0, nil},
	"raft":                      {0, nil},
	"client/internal/route":     {0, nil},
	"internal/base/runbook":     {0, nil},
	"internal/base/socket":      {0, nil},
	"internal/server/systemd":   {0, nil},
	"vfs":                       {0, nil},
	"internal/base/wire":        {0, nil},

	"internal/security/access":     {1, []string{"internal/base/wire"}},
	"internal/server/httpserver":   {1, []string{"internal/base/socket", "internal/base/metricset"}},
	"internal/storage/idempotency": {1, []string{"merkle", "internal/base/wire"}},
	"wal":                          {1, []string{"raft", "vfs", "internal/base/metricset"}},
	"internal/cluster/founding":    {1, []string{"raft", "vfs"}},
	"segfile":                      {1, []string{"vfs"}},
	"tlog":                         {1, []string{"merkle"}},
	"ledger/manifest":              {1, []string{"merkle", "internal/base/wire"}},

	"sign":                       {2, []string{"merkle", "tlog"}},
	"internal/cluster/discovery": {2, []string{"internal/cluster/founding", "raft", "vfs", "internal/base/wire"}},
	"internal/cluster/identity":  {2, []string{"internal/cluster/founding", "merkle", "raft", "vfs", "wal"}},
	"internal/base/debuginfo":    {2, []string{"internal/security/access", "vfs"}},
	"internal/storage/partition": {2, []string{"ledger/manifest", "merkle"}},
	"internal/server/filter":     {2, []string{"tlog"}},
	"internal/storage/memtable":  {2, []string{"tlog", "merkle"}},
	"sstable":                    {2, []string{"segfile", "tlog", "merkle", "vfs", "internal/base/wire"}},
	"tier/objstore":              {2, []string{"segfile", "tlog", "merkle", "vfs", "internal/base/metricset", "internal/base/wire"}},

	"internal/cluster/freshness": {3, []string{"internal/cluster/clock", "merkle", "sign", "internal/base/wire"}},
	"internal/security/keyfile":  {3, []string{"sign", "vfs"}},
	"ledger/command":             {3, []string{"internal/security/access", "sign", "ledger/manifest", "tlog", "merkle", "internal/base/wire"}},
	"tier/archive":               {3, []string{"tier/objstore", "ledger/manifest", "sign", "tlog", "merkle", "vfs"}},
	"tier/objstore/s3store":      {3, []string{"tier/objstore"}},

	"ledger/nodeapi": {3, []string{"internal/cluster/identity", "merkle", "tier/objstore"}},
	"witness":        {3, []string{"merkle", "internal/base/metricset", "sign"}},

	"ledger":                      {4, []string{"internal/storage/fileuse", "internal/security/access", "ledger/command", "internal/storage/idempotency", "internal/storage/partition", "sign", "internal/storage/memtable", "sstable", "segfile", "tlog", "ledger/manifest", "merkle", "vfs", "internal/base/metricset", "internal/base/ratelimit"}},
	"internal/server/config":      {4, []string{"internal/cluster/founding", "internal/server/memlimit", "tier/objstore", "sign"}},
	"internal/cluster/membership": {4, []string{"internal/cluster/identity", "ledger/nodeapi", "raft", "internal/base/wire"}},
	"internal/server/payload":     {4, []string{"ledger/command", "tlog"}},
	"internal/cluster/tail":       {4, []string{"ledger/command", "merkle", "raft", "tlog"}},
	"internal/cluster/transport":  {4, []string{"internal/base/socket", "internal/base/ratelimit", "raft"}},
	"internal/cluster/catchup":    {5, []string{"ledger/nodeapi", "raft", "ledger", "ledger/manifest", "merkle", "internal/base/metricset", "internal/base/ratelimit", "vfs", "internal/base/wire"}},
	"tier":                        {5, []string{"tier/archive", "ledger", "ledger/manifest", "ledger/nodeapi", "merkle", "internal/base/metricset", "tier/objstore", "raft", "internal/base/ratelimit", "segfile", "sstable", "tlog", "vfs", "internal/base/wire"}},
	"internal/cluster/forward":    {5, []string{"ledger", "ledger/nodeapi", "merkle", "raft", "sign", "internal/base/wire"}},
	"internal/cluster/regions":    {5, []string{"ledger/nodeapi", "raft", "internal/cluster/membership", "internal/cluster/transport", "internal/base/wire"}},
	"internal/server/walk":        {5, []string{"internal/security/access", "ledger"}},
	"internal/server/watch":       {5, []string{"ledger"}},
	"internal/security/signer":    {5, []string{"internal/cluster/identity", "internal/cluster/freshness", "internal/cluster/clock", "ledger/command", "ledger", "ledger/nodeapi", "merkle", "internal/base/metricset", "raft", "sign", "tlog", "internal/base/wire"}},
	"internal/cluster/failover":   {5, []string{"internal/cluster/identity", "ledger", "ledger/nodeapi", "merkle", "internal/base/metricset", "raft"}},
	"internal/cluster/recovery":   {6, []string{"ledger/command", "internal/cluster/founding", "internal/cluster/identity", "ledger", "ledger/manifest", "merkle", "raft", "segfile", "vfs", "wal"}},
	"internal/cluster/node":       {6, []string{"internal/cluster/freshness", "internal/cluster/failover", "internal/cluster/membership", "internal/cluster/regions", "internal/cluster/clock", "internal/security/access", "sign", "internal/security/signer", "internal/cluster/identity", "tier", "ledger/command", "internal/cluster/catchup", "raft", "wal", "internal/cluster/founding", "ledger", "tier/archive", "tlog", "merkle", "vfs", "internal/base/metricset", "internal/base/wire", "ledger/nodeapi", "internal/cluster/forward"}},

	"httpapi":                           {7, []string{"internal/cluster/freshness", "internal/cluster/failover", "internal/base/debuginfo", "internal/base/runbook", "internal/cluster/clock", "internal/server/httpserver", "internal/base/inflight", "internal/server/walk", "internal/server/payload", "internal/base/quota", "internal/security/access", "internal/server/filter", "internal/server/watch", "ledger", "ledger/nodeapi", "tier/objstore", "sign", "tlog", "merkle", "vfs", "internal/server/httpfield", "internal/base/metricset"}},
	"internal/admin/backup":             {7, []string{"tier/archive", "internal/cluster/identity", "ledger", "ledger/manifest", "merkle", "internal/cluster/node", "tier/objstore", "segfile", "tier", "tlog", "vfs"}},
	"internal/cluster/discovery/finder": {7, []string{"internal/server/config", "internal/cluster/discovery", "ledger/nodeapi", "internal/base/metricset", "internal/cluster/transport"}},
	"internal/admin/inspect":            {7, []string{"internal/security/access", "tier/archive", "ledger/command", "internal/cluster/founding", "internal/storage/idempotency", "internal/cluster/identity", "ledger", "ledger/manifest", "tier/objstore", "internal/base/humanize", "raft", "sstable", "tlog", "vfs", "wal"}},
	"internal/security/certs":           {7, nil},
	"internal/cluster/rejoin":           {7, []string{"internal/cluster/founding", "internal/cluster/identity", "ledger", "ledger/nodeapi", "raft", "internal/cluster/recovery", "internal/cluster/tail", "vfs", "wal"}},
	"client":                            {7, []string{"client/internal/route", "internal/security/access", "merkle", "sign", "tlog"}},
	"internal/storage/objopen":          {7, []string{"internal/server/config", "tier/objstore", "tier/objstore/s3store", "vfs"}},
	"internal/admin/audit":              {7, []string{"internal/security/access", "tier/archive", "ledger/command", "internal/cluster/identity", "ledger/manifest", "merkle", "tier/objstore", "segfile", "sign", "sstable", "tlog", "vfs"}},
	"internal/admin/fsck":               {7, []string{"internal/cluster/discovery", "internal/security/access", "ledger/command", "internal/cluster/founding", "internal/storage/idempotency", "internal/cluster/identity", "ledger", "tier/archive", "tier/objstore", "ledger/manifest", "sstable", "wal", "tlog", "raft", "merkle", "vfs", "internal/security/keyfile"}},
	"internal/storage/readonly":         {7, []string{"raft", "internal/cluster/freshness", "internal/cluster/clock", "internal/security/access", "ledger", "tier/archive", "tier/objstore", "sign", "tier", "tlog", "merkle", "vfs", "internal/base/metricset", "ledger/nodeapi"}},
	"internal/admin/doctor":             {8, []string{"internal/security/certs", "client", "internal/server/config", "internal/base/debuginfo", "internal/cluster/founding", "internal/admin/fsck", "internal/cluster/identity", "ledger/manifest", "internal/base/humanize", "raft", "internal/base/runbook", "vfs"}},
	"internal/admin/bulk":               {8, []string{"internal/security/access", "client", "internal/admin/dataset", "tlog"}},
	"internal/admin/failback":           {8, []string{"client", "internal/cluster/identity", "merkle", "raft", "internal/cluster/rejoin", "internal/cluster/tail"}},
	"internal/admin/reconcile":          {8, []string{"internal/security/access", "client", "ledger/command", "merkle", "internal/cluster/tail", "tlog"}},
	"cmd/scribe-node":                   {9, []string{"internal/cluster/rejoin", "internal/cluster/failover", "internal/base/debuginfo", "internal/cluster/discovery", "internal/cluster/discovery/finder", "internal/cluster/membership", "internal/cluster/regions", "internal/cluster/clock", "internal/server/httpserver", "internal/security/access", "tier", "tier/archive", "internal/admin/backup", "internal/base/buildinfo", "internal/security/certs", "client", "internal/server/config", "internal/cluster/founding", "httpapi", "internal/cluster/identity", "internal/security/keyfile", "ledger", "sign", "internal/security/signer", "tlog", "merkle", "internal/cluster/node", "raft", "internal/base/quota", "internal/storage/readonly", "segfile", "tier/objstore", "internal/storage/objopen", "internal/server/systemd", "internal/cluster/transport", "vfs", "wal", "ledger/nodeapi", "witness"}},
	"cmd/scribe":                        {9, []string{"internal/admin/failback", "internal/admin/reconcile", "internal/cluster/rejoin", "internal/cluster/tail", "internal/base/debuginfo", "internal/admin/doctor", "internal/security/access", "internal/admin/bulk", "internal/admin/dataset", "tier/archive", "internal/admin/audit", "internal/admin/backup", "internal/base/buildinfo", "internal/security/certs", "client", "internal/server/config", "internal/cluster/founding", "internal/admin/fsck", "httpapi", "internal/cluster/identity", "merkle", "internal/storage/readonly", "internal/cluster/recovery", "segfile", "sign", "sstable", "tier/objstore", "internal/storage/objopen", "tlog", "vfs", "witness", "internal/admin/inspect", "internal/base/humanize"}},
	"cmd/scribe-demo":                   {9, []string{"client"}},
	"cmd/scribe-cluster":                {9, []string{"internal/security/certs", "client", "internal/server/config", "internal/security/keyfile", "sign", "vfs"}},
}

// testKits help the tests of other packages: any test, and any unbound package, may import them; nothing else may.
var testKits = []string{"internal/server/httpserver/servertest", "internal/storage/storetest", "internal/storage/s3test", "internal/storage/s3test/run", "internal/storage/readonly/buckettest"}

// unbound packages may import anything and are imported by nothing.
var unbound = []string{"internal/test/sim", "bench", "internal/test/e2e", "fuzz", "internal/test/interop", "deploy"}

func TestImportsGoDown(t *testing.T) {
	seen := make(map[string]bool)
	used := make(map[[2]string]bool)
	for _, name := range goFiles(t) {
		pkg := filepath.ToSlash(filepath.Dir(name))
		if pkg == "." || isUnbound(pkg) || contains(testKits, pkg) || strings.HasPrefix(pkg, "internal/tools") {
			continue
		}
		own, known := floors[pkg]
		if !known {
			t.Errorf("%s: package %s has no floor; give it one here and in docs/internals/architecture.md", name, pkg)
			continue
		}
		seen[pkg] = true
		for _, to := range ourImports(t, name) {
			if !strings.HasSuffix(name, "_test.go") {
				used[[2]string{pkg, to}] = true
			}
			switch {
			case contains(testKits, to) && strings.HasSuffix(name, "_test.go"):
			case strings.HasSuffix(name, "_test.go") && known && floors[to].floor == own.floor && floors[to].floor > 0:
				// A test may look at its package through a neighbour.
			case isUnbound(to) || contains(testKits, to):
				t.Errorf("%s imports %s, which nothing may import", name, to)
			case !contains(own.may, to) && !(strings.HasSuffix(name, "_test.go") && floors[to].floor < own.floor):
				t.Errorf("%s imports %s, which %s may not", name, to, pkg)
			case floors[to].floor >= own.floor:
				t.Errorf("%s (floor %d) imports %s (floor %d): imports go down", name, own.floor, to, floors[to].floor)
			}
		}
	}
	for pkg, own := range floors {
		if !seen[pkg] {
			t.Errorf("package %s has a floor and no files", pkg)
		}
		for _, to := range own.may {
			if !used[[2]string{pkg, to}] {
				t.Errorf("package %s may import %s, and does not: take that out of the table", pkg, to)
			}
		}
	}
}

// TestOnlyVFSTouchesFiles: the packages that hold data make no file system calls of their own. Those of socket are on connections.
func TestOnlyVFSTouchesFiles(t *testing.T) {
	for _, name := range goFiles(t) {
		pkg := filepath.ToSlash(filepath.Dir(name))
		if f, ok := floors[pkg]; !ok || f.floor > 5 || pkg == "vfs" || pkg == "internal/base/socket" || strings.HasSuffix(name, "_test.go") {
			continue
		}
		for _, imp := range imports(t, name) {
			if imp == "os" || imp == "golang.org/x/sys/unix" || imp == "syscall" {
				t.Errorf("%s imports %s: file system calls belong to vfs", name, imp)
			}
		}
	}
}

// TestOneImporterOfTheAWSSDK: nobody else is tied to it, nor pays for compiling it.
func TestOneImporterOfTheAWSSDK(t *testing.T) {
	for _, name := range goFiles(t) {
		pkg := filepath.ToSlash(filepath.Dir(name))
		if pkg == "tier/objstore/s3store" || contains(testKits, pkg) || isUnbound(pkg) {
			continue
		}
		for _, imp := range imports(t, name) {
			if strings.HasPrefix(imp, "github.com/aws/") {
				t.Errorf("%s imports %s: only objstore/s3store does", name, imp)
			}
		}
	}
}

// TestPureCores: the protocol, the trees and the codecs know no clock and no network, and start no goroutine.
func TestPureCores(t *testing.T) {
	for _, name := range goFiles(t) {
		pkg := filepath.ToSlash(filepath.Dir(name))
		switch pkg {
		case "raft", "merkle", "tlog", "ledger/manifest", "internal/cluster/founding", "ledger/command", "internal/base/wire", "internal/storage/idempotency", "internal/server/filter", "internal/server/payload":
		default:
			continue
		}
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		for _, imp := range imports(t, name) {
			switch imp {
			case "os", "net", "time", "log/slog", "context", "golang.org/x/sys/unix":
				t.Errorf("%s imports %s: %s is pure", name, imp, pkg)
			}
		}
	}
}

func goFiles(t *testing.T) []string {
	t.Helper()
	var out []string
	err := filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && path != "." && (strings.HasPrefix(d.Name(), ".") || d.Name() == "testdata" || d.Name() == "tools") {
			return filepath.SkipDir
		}
		if strings.HasSuffix(path, ".go") {
			out = append(out, path)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if len(out) == 0 {
		t.Fatal("no Go files found")
	}
	return out
}

func imports(t *testing.T, name string) []string {
	t.Helper()
	f, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ImportsOnly)
	if err != nil {
		t.Fatal(err)
	}
	var out []string
	for _, i := range f.Imports {
		p, err := strconv.Unquote(i.Path.Value)
		if err != nil {
			t.Fatal(err)
		}
		out = append(out, p)
	}
	return out
}

// ourImports are the packages of this module that a file imports. A test may import its own package, the file systems of
// vfs, and whatever lies below.
func ourImports(t *testing.T, name string) []string {
	var out []string
	test := strings.HasSuffix(name, "_test.go")
	pkg := filepath.ToSlash(filepath.Dir(name))
	for _, p := range imports(t, name) {
		p, ours := strings.CutPrefix(p, module)
		if !ours || (test && (p == pkg || p == "vfs")) {
			continue
		}
		out = append(out, p)
	}
	return out
}

func isUnbound(pkg string) bool {
	for _, u := range unbound {
		if pkg == u || strings.HasPrefix(pkg, u+"/") {
			return true
		}
	}
	return false
}

func contains(list []string, s string) bool {
	for _, x := range list {
		if x == s {
			return true
		}
	}
	return false
}
