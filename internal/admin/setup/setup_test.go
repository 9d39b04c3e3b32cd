package setup

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

const s3Secret = "secret-of-the-nodes"

// newCluster returns three nodes whose stores are not checked. environ has settings of those stores.
func newCluster(t *testing.T, archive, keys string, environ ...string) Cluster {
	t.Helper()
	settings, err := config.LoadOwnStores(environ, config.ReadFile)
	testkit.NoError(t, err)
	stores, err := StoresOf(settings).At(archive, keys)
	testkit.NoError(t, err)

	nodes := []Address{{"10.0.0.1", 8001, 9001}, {"ledger2.example.com", 8001, 9001}, {"fd00::3", 8001, 9001}}
	return Cluster{Name: "payments", Nodes: nodes, Stores: stores, SkipsStoreCheck: true}
}

// writeProduction writes a cluster whose archive has credentials and Object Lock, and returns its folder.
func writeProduction(t *testing.T) string {
	t.Helper()
	c := newCluster(t, "s3://acme-archive/payments", "s3://acme-keys/payments", "AWS_REGION=eu-central-1", "AWS_SECRET_ACCESS_KEY=personal",
		"SCRIBE_TIER_S3_ACCESS_KEY_ID=nodes", "SCRIBE_TIER_S3_SECRET_ACCESS_KEY="+s3Secret,
		"SCRIBE_TIER_S3_OBJECT_LOCK=true", "SCRIBE_TIER_S3_OBJECT_LOCK_MODE=compliance")
	dir := filepath.Join(t.TempDir(), "payments")
	testkit.NoError(t, c.Write(t.Context(), dir))
	return dir
}

// readTree returns the content of every file below dir, by its path there. A folder has no content.
func readTree(t *testing.T, dir string) map[string]string {
	t.Helper()
	tree := make(map[string]string)
	testkit.NoError(t, fs.WalkDir(os.DirFS(dir), ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			tree[path] = ""
			return err
		}
		content, err := os.ReadFile(filepath.Join(dir, path))
		tree[path] = string(content)
		return err
	}))
	return tree
}

func wantFiles(t *testing.T, dir, want string) {
	t.Helper()
	if got := strings.Join(slices.Sorted(maps.Keys(readTree(t, dir)))[1:], " "); got != want {
		t.Errorf("%s has %s, want %s", dir, got, want)
	}
}

func loadSettings(t *testing.T, dir string) config.Config {
	t.Helper()
	c, err := config.Load([]string{"--config", filepath.Join(dir, SettingsFile)}, nil, config.ReadFile)
	testkit.NoError(t, err)
	return c
}

// wantRefusal checks that write fails with a message, and changes nothing in parent.
func wantRefusal(t *testing.T, parent, message string, write func() error) {
	t.Helper()
	before := readTree(t, parent)
	if err := write(); err == nil || !strings.Contains(err.Error(), message) {
		t.Errorf("got %v, want an error with %q", err, message)
	}
	if after := readTree(t, parent); !maps.Equal(before, after) {
		t.Errorf("the failure %q has left %q", message, slices.Sorted(maps.Keys(after)))
	}
}

func TestEachSecretIsOnlyWhereItIsNeeded(t *testing.T) {
	dir := writeProduction(t)
	wantFiles(t, dir+"/node2", "admin-access.key archive-s3.id archive-s3.key ca.pem master.key node2-key.pem node2.pem scribe.toml signing.key")
	wantFiles(t, dir+"/secrets", "README.txt admin-access.key archive-s3.id archive-s3.key ca-key.pem ca.pem ledger.pub master.key scribe.toml signing.key")
	wantFiles(t, dir+"/public", "alerts.yml ca.pem ledger.pub prometheus.yml")

	tree := readTree(t, dir)
	for path, content := range tree {
		if strings.Contains(content, "personal") || strings.Contains(content, s3Secret) != strings.HasSuffix(path, "-s3.key") {
			t.Errorf("%s has the wrong credentials", path)
		}

		info, err := os.Stat(filepath.Join(dir, path))
		testkit.NoError(t, err)
		if !strings.HasPrefix(path, PublicDir) && info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s has the mode %v", path, info.Mode())
		}

		name, isSecret := strings.CutPrefix(path, "secrets/")
		name = strings.TrimPrefix(name, "archive")
		if isSecret && name != "README.txt" && !strings.Contains(tree["secrets/README.txt"], name) {
			t.Errorf("the note does not explain %s", path)
		}
	}

	c := loadSettings(t, dir+"/node2")
	if c.Tier.S3.SecretAccessKey != s3Secret || !c.Tier.S3.ObjectLock || c.Erasure.S3.Region != "eu-central-1" || len(c.Cluster.Initial) != 3 {
		t.Errorf("node 2 has these settings:\n%s", c)
	}
}

func TestOriginsDiffer(t *testing.T) {
	readOrigin := func() string {
		origin, _, _ := strings.Cut(readTree(t, writeProduction(t))["public/ledger.pub"], "+")
		return origin
	}
	if first := readOrigin(); !strings.HasPrefix(first, "payments/") || first == readOrigin() {
		t.Errorf("two clusters have the origin %s", first)
	}
}

func TestRefusedClusterLeavesNothing(t *testing.T) {
	parent := t.TempDir()
	testkit.NoError(t, os.Mkdir(parent+"/empty", 0o700))
	testkit.NoError(t, os.Symlink("nowhere", parent+"/empty/link"))
	testkit.NoError(t, os.WriteFile(parent+"/empty/nowhere", nil, 0o600))

	for message, change := range map[string]func(c *Cluster, dir *string){
		"empty already exists":           func(_ *Cluster, dir *string) { *dir = parent + "/empty" },
		"link already exists":            func(_ *Cluster, dir *string) { *dir = parent + "/empty/link" },
		"no such file or directory":      func(_ *Cluster, dir *string) { *dir = parent + "/missing/payments" },
		`invalid name "Payments"`:        func(c *Cluster, _ *string) { c.Name = "Payments" },
		"but 0 are listed":               func(c *Cluster, _ *string) { c.Nodes = nil },
		"but 42 are listed":              func(c *Cluster, _ *string) { c.Nodes = slices.Repeat(c.Nodes, 14) },
		"10.0.0.1:9001 would be used":    func(c *Cluster, _ *string) { c.Nodes[1] = Address{"10.0.0.1", 9001, 10001} },
		"requires tier.s3.secret_access": func(c *Cluster, _ *string) { c.Stores.Archive.S3.AccessKeyID = "alone" },
		"key store overlaps":             func(c *Cluster, _ *string) { c.Stores.Keys.S3.Bucket = "acme-archive" },
		`invalid host "last!"`:           func(c *Cluster, _ *string) { c.Nodes[2].Host = "last!" }, // fails after most files are written
		"its setting tier.s3.prefix":     func(c *Cluster, _ *string) { c.Stores.Archive.S3.Prefix = "a%" },
	} {
		c := newCluster(t, "s3://acme-archive/payments", "s3://acme-keys/payments")
		dir := parent + "/payments"
		change(&c, &dir)
		wantRefusal(t, parent, message, func() error { return c.Write(t.Context(), dir) })
	}
}

func TestFolderStores(t *testing.T) {
	if _, err := (Stores{}).At("acme-archive/payments", "/mnt/keys"); err == nil {
		t.Error("a bucket without s3:// is taken for a folder")
	}

	shared, parent := t.TempDir(), t.TempDir()
	c := newCluster(t, shared, "dir:"+t.TempDir()+"/not-yet")
	c.SkipsStoreCheck = false
	testkit.NoError(t, c.Write(t.Context(), parent+"/first"))
	wantFiles(t, shared, "")

	unmounted := c
	unmounted.Stores.Keys.Dir = parent + "/share/keys"
	wantRefusal(t, parent, "cannot use the key store", func() error { return unmounted.Write(t.Context(), parent+"/second") })

	testkit.NoError(t, os.WriteFile(shared+"/owner", []byte("of another ledger"), 0o600))
	wantRefusal(t, parent, "is not empty", func() error { return c.Write(t.Context(), parent+"/second") })
}

func TestLinkedFolderStores(t *testing.T) {
	shared, parent := t.TempDir(), t.TempDir()
	for _, name := range []string{"archive", "keys"} {
		testkit.NoError(t, os.Mkdir(shared+"/"+name, 0o700))
		testkit.NoError(t, os.Symlink(name, shared+"/to-"+name))
	}
	write := func(keys string) error {
		return newCluster(t, shared+"/archive", keys).Write(t.Context(), parent+"/payments")
	}

	for _, keys := range []string{"/to-archive", "/to-archive/not/yet"} {
		wantRefusal(t, parent, "overlaps the cold tier", func() error { return write(shared + keys) })
	}
	testkit.NoError(t, write(shared+"/to-keys"))

	secrets, err := OpenSecrets(parent + "/payments/secrets")
	testkit.NoError(t, err)
	r := Rehearsal{Name: "drill", Address: Address{"10.1.0.1", 8001, 9001}, Backup: "/mnt/backup", KeyStore: shared + "/keys/drill"}
	wantRefusal(t, parent, "overlaps dir:"+shared+"/to-keys", func() error {
		_, err := secrets.WriteRehearsal(t.Context(), parent+"/drill", r)
		return err
	})
}

func TestMember(t *testing.T) {
	production := writeProduction(t)
	before := readTree(t, production)
	secrets, err := OpenSecrets(production + "/secrets")
	testkit.NoError(t, err)

	// The default ID must be stated too, or the cluster would assign one that the certificate does not name.
	parent := t.TempDir()
	write := func() error { return secrets.WriteMember(parent+"/node1", 1, Address{"10.0.0.4", 8001, 9001}) }
	testkit.NoError(t, write())
	wantFiles(t, parent+"/node1", "admin-access.key archive-s3.id archive-s3.key ca.pem master.key node1-key.pem node1.pem scribe.toml")

	c := loadSettings(t, parent+"/node1")
	if c.Node.AnyID || c.Cluster.Initial != nil || c.Cluster.Join != "10.0.0.1:8001,ledger2.example.com:8001,[fd00::3]:8001" ||
		c.Tier.S3.SecretAccessKey != s3Secret || !c.Tier.S3.ObjectLock {
		t.Errorf("the member has these settings:\n%s", c)
	}
	if !maps.Equal(before, readTree(t, production)) {
		t.Error("the cluster's folder has changed")
	}

	wantRefusal(t, parent, "already exists", write)
	if _, err := OpenSecrets(production); err == nil || !strings.Contains(err.Error(), "--secrets takes the folder") {
		t.Errorf("the folder above the secrets: %v", err)
	}
}

func TestRehearsal(t *testing.T) {
	production := writeProduction(t)
	secrets, err := OpenSecrets(production + "/secrets")
	testkit.NoError(t, err)
	parent := t.TempDir()
	usual := Rehearsal{Name: "drill", Address: Address{"10.1.0.1", 8001, 9001}, Backup: "s3://acme-backup/payments", SkipsStoreCheck: true}
	write := func(r Rehearsal) error {
		_, err := secrets.WriteRehearsal(t.Context(), parent+"/drill", r)
		return err
	}

	for message, change := range map[string]func(*Rehearsal){
		"overlaps s3://acme-archive/payments": func(r *Rehearsal) { r.Archive = "s3://acme-archive/payments" },
		"overlaps s3://acme-keys/payments":    func(r *Rehearsal) { r.Archive = "s3://acme-keys" },
		"overlaps s3://acme-backup/payments":  func(r *Rehearsal) { r.KeyStore = "s3://acme-backup/payments/keys" },
		"invalid name":                        func(r *Rehearsal) { r.Name = "../drill" },
	} {
		r := usual
		change(&r)
		wantRefusal(t, parent, message, func() error { return write(r) })
	}

	testkit.NoError(t, write(usual))
	wantFiles(t, parent+"/drill", "ca-key.pem ca.pem master.key node1-key.pem node1.pem scribe.toml")
	drill := readTree(t, parent+"/drill")
	if drill[CAFile] == readTree(t, production+"/public")[CAFile] {
		t.Error("production's clients trust the rehearsal")
	}

	installed, err := config.Load([]string{"--config", "/etc/scribe/scribe.toml"}, nil, func(path string) ([]byte, error) {
		return []byte(drill[filepath.Base(path)]), nil
	})
	if err != nil || installed.Node.DataDir != "/etc/scribe/scribe-data" {
		t.Errorf("in place of production's settings, the rehearsal uses %q (%v)", installed.Node.DataDir, err)
	}

	c := loadSettings(t, parent+"/drill")
	if c.Cluster.Name != "payments-drill" || c.Tier.Place() != "s3://acme-archive/payments-drill" || c.Tier.S3.ObjectLock ||
		c.KeyStore().Place() != "s3://acme-keys/payments-drill" || c.Archive.RestoreFrom != usual.Backup || c.Cluster.Join != "" {
		t.Errorf("the rehearsal has these settings:\n%s", c)
	}
}

func TestRehearsalBesideAWholeBucket(t *testing.T) {
	parent := t.TempDir()
	testkit.NoError(t, newCluster(t, "s3://acme-archive", "s3://acme-keys/payments").Write(t.Context(), parent+"/payments"))
	secrets, err := OpenSecrets(parent + "/payments/secrets")
	testkit.NoError(t, err)

	r := Rehearsal{Name: "drill", Address: Address{"10.1.0.1", 8001, 9001}, Backup: "/mnt/backup", SkipsStoreCheck: true}
	write := func() error {
		_, err := secrets.WriteRehearsal(t.Context(), parent+"/drill", r)
		return err
	}
	wantRefusal(t, parent, "--archive: production uses the whole bucket", write)

	r.Archive = "s3://acme-drills/archive"
	testkit.NoError(t, write())
}
