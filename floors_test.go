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
// one named here. docs/architecture.md shows the same table with the reasons.
var floors = map[string]struct {
	floor int
	may   []string
}{
	"buildinfo": {0, nil},
	"clock":     {0, nil},
	"dataset":   {0, nil},
	"httpfield": {0, nil},
	"inflight":  {0, nil},
	"fileuse":   {0, nil},
	"memlimit":  {0, nil},
	"merkle":    {0, nil},
	"metricset": {0, nil},
	"plain":     {0, nil},
	"quota":     {0, nil},
	"ratelimit": {0, nil},
	"raft":      {0, nil},
	"route":     {0, nil},
	"runbook":   {0, nil},
	"socket":    {0, nil},
	"systemd":   {0, nil},
	"vfs":       {0, nil},
	"wire":      {0, nil},

	"access":      {1, []string{"wire"}},
	"httpserver":  {1, []string{"socket", "metricset"}},
	"idempotency": {1, []string{"merkle", "wire"}},
	"wal":         {1, []string{"raft", "vfs", "metricset"}},
	"founding":    {1, []string{"raft", "vfs"}},
	"segfile":     {1, []string{"vfs"}},
	"tlog":        {1, []string{"merkle"}},
	"manifest":    {1, []string{"merkle", "wire"}},

	"sign":      {2, []string{"merkle", "tlog"}},
	"discovery": {2, []string{"founding", "raft", "vfs", "wire"}},
	"identity":  {2, []string{"founding", "merkle", "raft", "vfs", "wal"}},
	"debuginfo": {2, []string{"access", "vfs"}},
	"partition": {2, []string{"manifest", "merkle"}},
	"filter":    {2, []string{"tlog"}},
	"memtable":  {2, []string{"tlog", "merkle"}},
	"sstable":   {2, []string{"segfile", "tlog", "merkle", "vfs", "wire"}},
	"objstore":  {2, []string{"segfile", "tlog", "merkle", "vfs", "metricset", "wire"}},

	"freshness":        {3, []string{"clock", "merkle", "sign", "wire"}},
	"keyfile":          {3, []string{"sign", "vfs"}},
	"command":          {3, []string{"access", "sign", "manifest", "tlog", "merkle", "wire"}},
	"archive":          {3, []string{"objstore", "manifest", "sign", "tlog", "merkle", "vfs"}},
	"objstore/s3store": {3, []string{"objstore"}},

	"member":  {3, []string{"identity", "merkle", "objstore"}},
	"witness": {3, []string{"merkle", "metricset", "sign"}},

	"ledger":    {4, []string{"fileuse", "access", "command", "idempotency", "partition", "sign", "memtable", "sstable", "segfile", "tlog", "manifest", "merkle", "vfs", "metricset", "ratelimit"}},
	"config":    {4, []string{"founding", "memlimit", "objstore", "sign"}},
	"roster":    {4, []string{"identity", "member", "raft", "wire"}},
	"payload":   {4, []string{"command", "tlog"}},
	"tail":      {4, []string{"command", "merkle", "raft", "tlog"}},
	"transport": {4, []string{"socket", "ratelimit", "raft"}},
	"catchup":   {5, []string{"member", "raft", "ledger", "manifest", "merkle", "metricset", "ratelimit", "vfs", "wire"}},
	"tier":      {5, []string{"archive", "ledger", "manifest", "member", "merkle", "metricset", "objstore", "raft", "ratelimit", "segfile", "sstable", "tlog", "vfs", "wire"}},
	"forward":   {5, []string{"ledger", "member", "merkle", "raft", "sign", "wire"}},
	"regions":   {5, []string{"member", "raft", "roster", "transport", "wire"}},
	"walk":      {5, []string{"access", "ledger"}},
	"watch":     {5, []string{"ledger"}},
	"signer":    {5, []string{"identity", "freshness", "clock", "command", "ledger", "member", "merkle", "metricset", "raft", "sign", "tlog", "wire"}},
	"failover":  {5, []string{"identity", "ledger", "member", "merkle", "metricset", "raft"}},
	"recovery":  {6, []string{"command", "founding", "identity", "ledger", "manifest", "merkle", "raft", "segfile", "vfs", "wal"}},
	"node":      {6, []string{"freshness", "failover", "roster", "regions", "clock", "access", "sign", "signer", "identity", "tier", "command", "catchup", "raft", "wal", "founding", "ledger", "archive", "tlog", "merkle", "vfs", "metricset", "wire", "member", "forward"}},

	"httpapi":            {7, []string{"freshness", "failover", "debuginfo", "runbook", "clock", "httpserver", "inflight", "walk", "payload", "quota", "access", "filter", "watch", "ledger", "member", "objstore", "sign", "tlog", "merkle", "vfs", "httpfield", "metricset"}},
	"backup":             {7, []string{"archive", "identity", "ledger", "manifest", "merkle", "node", "objstore", "segfile", "tier", "tlog", "vfs"}},
	"discovery/finder":   {7, []string{"config", "discovery", "member", "metricset", "transport"}},
	"inspect":            {7, []string{"access", "archive", "command", "founding", "idempotency", "identity", "ledger", "manifest", "objstore", "plain", "raft", "sstable", "tlog", "vfs", "wal"}},
	"certs":              {7, nil},
	"rejoin":             {7, []string{"founding", "identity", "ledger", "member", "raft", "recovery", "tail", "vfs", "wal"}},
	"client":             {7, []string{"route", "access", "merkle", "sign", "tlog"}},
	"objstore/open":      {7, []string{"config", "objstore", "objstore/s3store", "vfs"}},
	"audit":              {7, []string{"access", "archive", "command", "identity", "manifest", "merkle", "objstore", "segfile", "sign", "sstable", "tlog", "vfs"}},
	"fsck":               {7, []string{"discovery", "access", "command", "founding", "idempotency", "identity", "ledger", "archive", "objstore", "manifest", "sstable", "wal", "tlog", "raft", "merkle", "vfs", "keyfile"}},
	"readonly":           {7, []string{"raft", "freshness", "clock", "access", "ledger", "archive", "objstore", "sign", "tier", "tlog", "merkle", "vfs", "metricset", "member"}},
	"doctor":             {8, []string{"certs", "client", "config", "debuginfo", "founding", "fsck", "identity", "manifest", "plain", "raft", "runbook", "vfs"}},
	"bulk":               {8, []string{"access", "client", "dataset", "tlog"}},
	"failback":           {8, []string{"client", "identity", "merkle", "raft", "rejoin", "tail"}},
	"reconcile":          {8, []string{"access", "client", "command", "merkle", "tail", "tlog"}},
	"cmd/scribe-node":    {9, []string{"rejoin", "failover", "debuginfo", "discovery", "discovery/finder", "roster", "regions", "clock", "httpserver", "access", "tier", "archive", "backup", "buildinfo", "certs", "client", "config", "founding", "httpapi", "identity", "keyfile", "ledger", "sign", "signer", "tlog", "merkle", "node", "raft", "quota", "readonly", "segfile", "objstore", "objstore/open", "systemd", "transport", "vfs", "wal", "member", "witness"}},
	"cmd/scribe":         {9, []string{"failback", "reconcile", "rejoin", "tail", "debuginfo", "doctor", "access", "bulk", "dataset", "archive", "audit", "backup", "buildinfo", "certs", "client", "config", "founding", "fsck", "httpapi", "identity", "merkle", "readonly", "recovery", "segfile", "sign", "sstable", "objstore", "objstore/open", "tlog", "vfs", "witness", "inspect", "plain"}},
	"cmd/scribe-demo":    {9, []string{"client"}},
	"cmd/scribe-cluster": {9, []string{"certs", "client", "config", "keyfile", "sign", "vfs"}},
}

// testKits help the tests of other packages: any test, and any unbound package, may import them; nothing else may.
var testKits = []string{"httpserver/servertest", "objstore/storetest", "objstore/s3test", "objstore/s3test/run", "readonly/buckettest"}

// unbound packages may import anything and are imported by nothing.
var unbound = []string{"sim", "bench", "e2e", "fuzz", "judges", "deploy"}

func TestImportsGoDown(t *testing.T) {
	seen := make(map[string]bool)
	used := make(map[[2]string]bool)
	for _, name := range goFiles(t) {
		pkg := filepath.ToSlash(filepath.Dir(name))
		if pkg == "." || isUnbound(pkg) || contains(testKits, pkg) || strings.HasPrefix(pkg, "tools") {
			continue
		}
		own, known := floors[pkg]
		if !known {
			t.Errorf("%s: package %s has no floor; give it one here and in docs/architecture.md", name, pkg)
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
		if f, ok := floors[pkg]; !ok || f.floor > 5 || pkg == "vfs" || pkg == "socket" || strings.HasSuffix(name, "_test.go") {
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
		if pkg == "objstore/s3store" || contains(testKits, pkg) || isUnbound(pkg) {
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
		case "raft", "merkle", "tlog", "manifest", "founding", "command", "wire", "idempotency", "filter", "payload":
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
