package repo

import (
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const (
	module = "github.com/scribe-ledger/scribe/"
	root   = "../../.."
)

// layers lists the production packages from the lowest layer to the highest. Each entry maps a
// package to the names of the packages that it may import, all of which must be in lower layers.
var layers = []map[string]string{
	{
		"internal/base/timeline": "",
		"deploy/prometheus":      "",
	},
	{
		"internal/admin/bulk/spool":   "",
		"internal/base/backoff":       "",
		"internal/cluster/checklist":  "",
		"internal/base/dial":          "",
		"internal/payments/integer":   "",
		"internal/base/hashindex":     "",
		"internal/base/humanize":      "",
		"internal/storage/jsonfilter": "",
		"internal/base/keyprefix":     "",
		"internal/base/lazy":          "",
		"internal/base/logflow":       "",
		"internal/base/metricset":     "",
		"internal/server/opfield":     "",
		"internal/base/percent":       "",
		"internal/base/plaintext":     "",
		"internal/base/prefixset":     "",
		"internal/base/quota":         "timeline",
		"internal/security/readlog":   "",
		"internal/base/release":       "",
		"internal/base/reload":        "",
		"internal/cluster/route":      "",
		"internal/base/socket":        "",
		"internal/base/stepwise":      "",
		"internal/base/tally":         "",
		"internal/base/threshold":     "",
		"internal/base/watchdog":      "",
		"internal/base/wire":          "",
		"internal/server/console":     "",
		"merkle":                      "",
		"raft":                        "",
		"vfs":                         "",
	},
	{
		"internal/base/httppool":  "socket",
		"internal/payments/terms": "integer",
		"internal/base/userfile":  "vfs",
	},
	{
		"internal/admin/bulk/xlsx":   "lazy spool",
		"internal/cluster/condition": "vfs",
		"internal/server/listwire":   "merkle wire",
		"internal/security/position": "merkle",
		"internal/payments/transfer": "integer jsonfilter terms",
		"internal/cluster/bootstrap": "raft vfs",
		"internal/cluster/transport": "backoff dial logflow quota raft socket",
		"internal/security/access":   "wire",
		"internal/security/awskms":   "dial",
		"internal/security/certs":    "dial lazy plaintext reload userfile",
		"internal/server/admission":  "quota",
		"internal/server/httpserver": "backoff metricset socket",
		"internal/server/jsonenc":    "merkle",
		"ledger/manifest":            "hashindex merkle wire",
		"internal/storage/diskspace": "vfs",
		"segfile":                    "quota vfs",
		"tlog":                       "merkle",
		"wal":                        "metricset raft vfs",
	},
	{
		"internal/payments/accounts": "integer keyprefix terms transfer",
		"internal/security/cosig":    "tlog",
		"internal/base/diag":         "access release vfs",
		"internal/cluster/runbook":   "condition",
		"internal/security/evidence": "merkle tlog",
		"internal/cluster/identity":  "bootstrap checklist merkle raft vfs wal",
		"internal/storage/system":    "tlog",
		"internal/storage/memtable":  "merkle tally tlog",
		"sign":                       "merkle tlog",
		"sstable":                    "merkle quota segfile tally tlog vfs wire",
		"tier/objstore":              "backoff condition merkle metricset quota segfile timeline tlog vfs wire",
	},
	{
		"internal/payments/journal":  "access accounts humanize integer terms transfer",
		"internal/security/erasure":  "system tlog wire",
		"internal/security/trust":    "merkle plaintext reload sign tlog userfile vfs",
		"internal/storage/folder":    "objstore vfs watchdog",
		"internal/storage/ownership": "condition merkle objstore stepwise vfs",
		"internal/storage/index":     "access jsonfilter lazy system tlog",
	},
	{
		"internal/security/stateproof": "access index merkle system tlog wire",
	},
	{
		"internal/storage/keyindex": "merkle stateproof tlog",
		"internal/security/verify":  "access erasure evidence index merkle sign stateproof system tlog",
	},
	{
		"client":                      "access accounts backoff certs checklist cosig dial erasure evidence httppool humanize index integer jsonfilter listwire merkle percent plaintext position release reload route sign stateproof system terms threshold tlog transfer trust userfile verify",
		"internal/storage/thintail":   "merkle segfile sstable vfs wire",
		"internal/storage/keyfilter":  "merkle stateproof tlog",
		"internal/cluster/clock":      "merkle sign wire",
		"internal/security/subject":   "access erasure merkle objstore plaintext quota stepwise timeline vfs watchdog wire",
		"internal/security/retention": "access erasure",
		"internal/server/config":      "bootstrap objstore plaintext sign watchdog",
		"ledger/command":              "access checklist erasure index integer manifest merkle sign terms tlog transfer wire",
		"tier/archive":                "keyindex manifest merkle objstore sign tlog vfs wire",
		"tier/objstore/s3store":       "backoff dial objstore",
		"witness":                     "cosig dial merkle metricset sign",
	},
	{
		"internal/admin/bulk/datafile": "client erasure humanize integer lazy plaintext spool system xlsx",
		"internal/security/masterkey":  "backoff dial plaintext subject",
		"internal/server/request":      "access command erasure integer jsonfilter listwire opfield tlog",
		"internal/storage/keybackup":   "archive erasure manifest objstore subject vfs",
		"internal/storage/objopen":     "config folder objstore reload s3store vfs",
		"ledger": `access accounts checklist command condition erasure hashindex index keyfilter keyindex manifest memtable merkle
			metricset quota segfile sign sstable stateproof system tally terms thintail threshold timeline tlog transfer vfs`,
		"internal/server/tracing": "certs config dial timeline",
		"ledger/nodeapi":          "client condition identity merkle objstore",
	},
	{
		"internal/cluster/catchup": `ledger manifest merkle metricset nodeapi quota raft vfs
			wire`,
		"internal/cluster/datadir":    "archive bootstrap checklist command identity ledger merkle nodeapi raft sign vfs wal",
		"internal/cluster/discovery":  "bootstrap config dial metricset nodeapi raft transport vfs wire",
		"internal/cluster/failover":   "access condition dial humanize identity ledger merkle metricset nodeapi objstore raft vfs",
		"internal/cluster/membership": "humanize identity nodeapi raft wire",
		"internal/cluster/bookplan":   "access accounts erasure ledger stateproof tlog",
		"internal/cluster/writeplan":  "access accounts command erasure index ledger merkle nodeapi subject terms tlog transfer wire",
		"internal/security/signer": `clock command condition cosig identity ledger merkle metricset nodeapi
			plaintext raft sign subject timeline tlog vfs wire`,
		"internal/server/feed": "access index ledger",
		"ledger/prove":         "erasure index integer ledger merkle sign sstable stateproof system threshold tlog transfer",
		"tier": `archive condition humanize keyindex ledger manifest merkle metricset nodeapi
			objstore ownership quota raft segfile sstable threshold tlog vfs wire`,
	},
	{
		"internal/admin/history":        "access client command erasure sign system",
		"internal/cluster/keystore":     "checklist condition erasure keybackup ledger membership nodeapi objstore ownership raft stepwise subject vfs",
		"internal/cluster/transferplan": "accounts command erasure integer ledger nodeapi subject terms tlog transfer writeplan",
		"internal/cluster/regions":      "humanize membership nodeapi raft transport wire",
	},
	{
		"internal/cluster/node": `access accounts archive bookplan bootstrap catchup checklist clock command condition datadir diskspace
			erasure failover identity index keybackup keystore ledger manifest membership merkle metricset nodeapi objstore ownership raft regions retention sign
			signer stateproof stepwise subject terms threshold tier timeline tlog transfer transferplan vfs wal wire writeplan`,
		"internal/cluster/recovery": `bootstrap command humanize identity ledger manifest merkle nodeapi
			ownership raft segfile tlog vfs wal`,
		"internal/server/privacy": "access erasure feed humanize index ledger retention subject threshold tlog",
	},
	{
		"httpapi": `access accounts admission bookplan checklist clock command condition cosig diag erasure evidence failover feed httpserver humanize jsonenc jsonfilter keyprefix listwire logflow
			identity index integer ledger manifest merkle metricset nodeapi objstore percent position privacy prove quota readlog request retention runbook sign stateproof subject system terms threshold timeline tlog transfer transferplan trust vfs`,
		"internal/admin/audit": `access accounts archive command erasure identity index integer journal manifest merkle objstore
			plaintext segfile sign sstable stateproof system tlog transfer trust userfile vfs wire`,
		"internal/admin/auditfeed":  "client merkle sstable tlog",
		"internal/admin/calljson":   "client humanize integer opfield transfer",
		"internal/admin/holdexpiry": "accounts client position prefixset userfile",
		"internal/payments/books":   "accounts client humanize integer journal position prefixset transfer",
		"internal/admin/bulk":       "client datafile erasure history integer terms tlog userfile",
		"internal/admin/failback":   "client dial identity merkle raft recovery transport",
		"internal/admin/forward":    "backoff client dial history jsonenc plaintext position release sign userfile vfs",
		"internal/admin/fsck": `access accounts archive bootstrap command discovery erasure humanize identity index keybackup ledger
			manifest merkle objstore ownership raft signer sstable subject thintail tlog vfs wal`,
		"internal/admin/inspect": `access archive bootstrap command humanize identity ledger
			manifest objstore raft segfile sstable thintail tlog vfs wal`,
		"internal/admin/lake":      "client history objstore spool tlog vfs",
		"internal/admin/migrate":   "access client dial history humanize lazy spool system tlog",
		"internal/admin/reconcile": "access accounts client command erasure index integer manifest merkle percent recovery system terms tlog transfer userfile",
		"internal/storage/readonly": `access accounts archive clock condition erasure index ledger merkle metricset
			nodeapi objstore prove quota raft sign stateproof subject tier tlog vfs`,
	},
	{
		"internal/server/gateway": "calljson client erasure httpapi httpserver humanize logflow position terms tlog",
		"internal/admin/backup": `archive checklist client config dial erasure humanize identity keybackup ledger manifest merkle node
			objstore ownership readonly segfile sign subject system tier tlog vfs`,
	},
	{
		"internal/admin/doctor": `accounts bootstrap certs checklist client condition config diag dial fsck humanize
			identity manifest raft runbook terms vfs`,
		"internal/admin/setup": "archive bootstrap certs client config objopen objstore prometheus sign subject userfile",
		"internal/cluster/lifecycle": `archive backup config datadir discovery failover identity keybackup node objstore ownership recovery
			tier vfs wal`,
		"internal/server/wiring": `backup config datadir diag diskspace failover httpapi identity ledger masterkey membership node
			objstore prove quota regions segfile sign signer subject tier tlog trust vfs wal`,
	},
	{
		"embedded": `backup checklist client condition config folder httpapi httpserver identity keybackup manifest masterkey node nodeapi objstore raft recovery
			sign signer tlog trust vfs wiring`,
	},
	{
		"embedded/embeddedtest": "client embedded",
		"cmd/scribe": `access accounts archive audit auditfeed awskms backoff backup books bootstrap bulk calljson certs checklist client
			config cosig datafile diag dial doctor erasure evidence failback forward fsck gateway history holdexpiry httpapi httpserver humanize identity index inspect integer journal jsonfilter keybackup keyprefix lake masterkey migrate objopen
			logflow objstore plaintext position readlog readonly reconcile recovery reload segfile setup sign sstable subject system terms tlog transfer trust userfile vfs
			wiring witness xlsx`,
		"cmd/scribe-cluster": "certs client config diag identity signer vfs",
		"cmd/scribe-demo":    "client diag",
		"cmd/scribe-node": `access archive awskms backoff backup bootstrap certs client clock
			condition config console datadir diag dial discovery diskspace doctor failover httpapi httpserver humanize identity ledger
			lifecycle logflow masterkey merkle node nodeapi objopen objstore quota raft readlog readonly recovery
			plaintext reload sign signer socket tier tracing transport vfs wiring witness`,
	},
}

// testKits are the packages that only tests and test harnesses may import.
var testKits = []string{
	"internal/cluster/bootstrap/bootstraptest",
	"internal/server/httpserver/servertest",
	"internal/server/tracing/collectortest",
	"internal/storage/readonly/buckettest",
	"internal/storage/s3test",
	"internal/storage/storetest",
	"internal/test/nodetest",
	"internal/test/olddata",
	"internal/test/testkit",
}

// harnesses are the directories whose packages may import anything and are imported by no
// production package.
var harnesses = []string{"bench", "deploy/container", "examples", "fuzz", "internal/test"}

// A sourceFile is a Go file of a production package, or one of that package's tests.
type sourceFile struct {
	name    string // slash-separated, relative to the module root
	pkg     string
	isTest  bool
	imports []string

	isExternalTest bool // its package's name ends in _test
}

func TestImportsFollowLayers(t *testing.T) {
	layerOf := make(map[string]int)
	allowed := make(map[string][]string)
	for i, layer := range layers {
		for pkg, names := range layer {
			layerOf[pkg], allowed[pkg] = i, strings.Fields(names)
		}
	}
	used := make(map[string][]string)
	for _, f := range sourceFiles(t) {
		layer, ok := layerOf[f.pkg]
		if !ok {
			t.Errorf("%s: package %s is not in the layer table", f.name, f.pkg)
			continue
		}
		if f.isExternalTest {
			// Nothing can import an external test, so it may use the layers that drive its package.
			continue
		}
		names := used[f.pkg]
		for _, imp := range f.imports {
			dep, ok := strings.CutPrefix(imp, module)
			if !ok || f.isTest && isUnder(dep, testKits) {
				continue
			}
			depLayer, ok := layerOf[dep]
			switch {
			case !ok:
				t.Errorf("%s imports %s, which is not a production package", f.name, dep)
			case depLayer > layer, depLayer == layer && !f.isTest:
				t.Errorf("%s (layer %d) imports %s (layer %d)", f.name, layer, dep, depLayer)
			case f.isTest: // A test may import any package up to its own layer.
			case !slices.Contains(allowed[f.pkg], path.Base(dep)):
				t.Errorf("%s imports %s, which the layer table does not allow", f.name, dep)
			default:
				names = append(names, path.Base(dep))
			}
		}
		used[f.pkg] = names
	}
	for pkg, names := range allowed {
		if _, ok := used[pkg]; !ok {
			t.Errorf("package %s is in the layer table but has no files", pkg)
		}
		for _, name := range names {
			if !slices.Contains(used[pkg], name) {
				t.Errorf("package %s does not import %s; remove it from the layer table", pkg, name)
			}
		}
	}
}

// TestFileAccessGoesThroughVFS checks that the storage and cluster packages make no system calls of
// their own, so that tests can inject faults and crashes into all of their I/O.
func TestFileAccessGoesThroughVFS(t *testing.T) {
	exempt := []string{
		"vfs", "internal/base/socket",
		// These work on the operator's files or on the network, not on a node's data.
		"cmd", "client", "httpapi", "internal/admin", "internal/payments/books", "internal/security/certs",
		"internal/base/httppool", "internal/base/reload", "internal/base/userfile", "internal/storage/objopen", "internal/storage/readonly",
		"internal/cluster/discovery/finder_udp.go", "internal/cluster/discovery/sockopt_unix.go",
		"embedded/open.go",                     // reads the memory limit
		"internal/server/config/readfile.go",   // the configuration may be a pipe
		"internal/server/config/overlap.go",    // follows the symbolic links to the stores
		"internal/server/wiring/signing.go",    // corrects the mode of the key file
		"internal/security/masterkey",          // reads a file, which may be a pipe, or runs a command
		"internal/security/trust/hashes.go",    // a client's hints, which several processes append to
		"internal/server/admission/idle.go",    // a pipe that only wakes the network poller
		"internal/security/readlog/file.go",    // a log, which other tools rename and delete
		"internal/server/tracing/variables.go", // reads the environment, as the SDK does
		// These identify the machine and the data directory's inode.
		"internal/server/wiring/location.go", "internal/server/wiring/fileid_unix.go",
	}
	for _, f := range sourceFiles(t) {
		if !f.isTest && !isUnder(f.name, exempt) {
			f.forbidImports(t, "file access belongs in vfs", "os", "syscall", "golang.org/x/sys/unix")
		}
	}
}

var awsAdapters = []string{"tier/objstore/s3store", "internal/security/awskms"}

// TestOnlyAdaptersImportAWSSDK checks that no other package depends on the SDK or pays for
// compiling it.
func TestOnlyAdaptersImportAWSSDK(t *testing.T) {
	for _, f := range sourceFiles(t) {
		for _, imp := range f.imports {
			if strings.HasPrefix(imp, "github.com/aws/") && !slices.Contains(awsAdapters, f.pkg) {
				t.Errorf("%s imports %s, which only %v may import", f.name, imp, awsAdapters)
			}
		}
	}
}

// TestOnlyXLSXImportsExcelize checks that the library stays behind one package, which the layer
// table keeps out of the server, the client and the embedded ledger.
func TestOnlyXLSXImportsExcelize(t *testing.T) {
	for _, f := range sourceFiles(t) {
		if f.pkg != "internal/admin/bulk/xlsx" {
			f.forbidImports(t, "only package xlsx may import it", "github.com/xuri/excelize/v2")
		}
	}
}

// TestOnlyLakeImportsParquet is like TestOnlyXLSXImportsExcelize.
func TestOnlyLakeImportsParquet(t *testing.T) {
	for _, f := range sourceFiles(t) {
		if f.pkg != "internal/admin/lake" {
			f.forbidImports(t, "only package lake may import it", "github.com/parquet-go/parquet-go")
		}
	}
}

// TestOnlyTracingImportsOpenTelemetry is like TestOnlyXLSXImportsExcelize. The exporter links gRPC, which
// would slow the build of every test that imported package tracing.
func TestOnlyTracingImportsOpenTelemetry(t *testing.T) {
	const tracing = "internal/server/tracing"
	for _, f := range sourceFiles(t) {
		for _, imp := range f.imports {
			isLibrary := strings.HasPrefix(imp, "go.opentelemetry.io/") || strings.HasPrefix(imp, "google.golang.org/grpc")
			if isLibrary && f.pkg != tracing {
				t.Errorf("%s imports %s, which only package tracing may import", f.name, imp)
			}
			if strings.HasSuffix(imp, "/"+tracing) && f.pkg != "cmd/scribe-node" {
				t.Errorf("%s imports package tracing, which only scribe-node may import", f.name)
			}
		}
	}
}

// TestPureCores checks that the protocols, trees and codecs use no clock, network or file.
func TestPureCores(t *testing.T) {
	pure := []string{
		"raft", "merkle", "tlog", "ledger/command", "ledger/manifest", "internal/base/wire", "internal/base/hashindex",
		"internal/payments/accounts", "internal/payments/integer", "internal/payments/terms", "internal/payments/transfer",
		"internal/security/position", "internal/cluster/bootstrap", "internal/security/erasure", "internal/server/request",
	}
	// These parse times and addresses or name a duration, and need the packages that define those types.
	exempt := []string{"internal/server/request/address.go", "internal/server/request/time.go",
		"ledger/command/duration.go"}
	for _, f := range sourceFiles(t) {
		if !f.isTest && isUnder(f.name, pure) && !isUnder(f.name, exempt) {
			f.forbidImports(t, "the package must stay pure",
				"context", "log/slog", "net", "os", "time", "golang.org/x/sys/unix")
		}
	}
}

// TestVerifiersArePure checks that the verdict on a proof depends on no file, network, context or
// clock. The layer table limits the imports from this module.
func TestVerifiersArePure(t *testing.T) {
	allowed := strings.Fields(`bytes cmp crypto/sha256 encoding/base64 encoding/binary encoding/hex encoding/json errors fmt
		io maps math/big reflect regexp slices sort strconv strings time unicode/utf8 golang.org/x/mod/sumdb/note
		encoding/json/v2 encoding/json/jsontext`)
	impure := regexp.MustCompile(`\b(time\.(Now|Since|Until|After|Sleep|Tick|New|Lo)|fmt\.(Print|Scan))\w*`)
	for _, f := range sourceFiles(t) {
		if f.isTest || f.pkg != "internal/security/verify" && f.pkg != "internal/security/stateproof" {
			continue
		}
		for _, imp := range f.imports {
			if !strings.HasPrefix(imp, module) && !slices.Contains(allowed, imp) {
				t.Errorf("%s imports %s, which is not known to be pure", f.name, imp)
			}
		}
		if text, err := os.ReadFile(f.name); err != nil {
			t.Error(err)
		} else if name := impure.Find(text); name != nil {
			t.Errorf("%s uses %s: a verifier must stay pure", f.name, name)
		}
	}
}

func (f sourceFile) forbidImports(t *testing.T, reason string, forbidden ...string) {
	t.Helper()
	for _, imp := range f.imports {
		if slices.Contains(forbidden, imp) {
			t.Errorf("%s imports %s: %s", f.name, imp, reason)
		}
	}
}

// sourceFiles parses the imports of all production packages and their tests. It changes to the
// module's directory.
func sourceFiles(t *testing.T) []sourceFile {
	t.Helper()
	t.Chdir(root)
	skipped := slices.Concat(harnesses, testKits, []string{"internal/tools"})
	var files []sourceFile
	err := filepath.WalkDir(".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		name = filepath.ToSlash(name)
		if d.IsDir() && (d.Name()[0] == '.' || d.Name() == "testdata" || d.Name() == "node_modules" || isUnder(name, skipped)) {
			return filepath.SkipDir
		}
		if path.Ext(name) != ".go" {
			return nil
		}
		parsed, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ImportsOnly)
		if err != nil {
			return err
		}
		f := sourceFile{name: name, pkg: path.Dir(name), isTest: strings.HasSuffix(name, "_test.go")}
		f.isExternalTest = f.isTest && strings.HasSuffix(parsed.Name.Name, "_test")
		for _, spec := range parsed.Imports {
			imp, _ := strconv.Unquote(spec.Path.Value) // The parser has validated the literal.
			f.imports = append(f.imports, imp)
		}
		files = append(files, f)
		return nil
	})
	if err != nil || len(files) == 0 {
		t.Fatalf("found %d Go files: %v", len(files), err)
	}
	return files
}

// isUnder reports whether name is one of roots or is inside one of them.
func isUnder(name string, roots []string) bool {
	return slices.ContainsFunc(roots, func(root string) bool {
		return name == root || strings.HasPrefix(name, root+"/")
	})
}
