package certs

import (
	"crypto/x509"
	"os"
	"strings"
	"testing"
	"time"
)

func readText(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func writeText(t *testing.T, name, text string) string {
	t.Helper()
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// fromPowerShell returns ASCII text as a redirection in Windows PowerShell saves it.
func fromPowerShell(text string) string {
	return "\xff\xfe" + strings.Join(strings.Split(strings.ReplaceAll(text, "\n", "\r\n"), ""), "\x00") + "\x00"
}

// Either every certificate of a bundle is read, or the error names the part that is not.
func TestBundlesAreReadCompletely(t *testing.T) {
	i := newIssuer(t)
	a, b, key := readText(t, i.files("ca").Cert), readText(t, newIssuer(t).files("ca").Cert), readText(t, i.files("ca").Key)
	for name, text := range map[string]string{
		"BOM":               "\ufeff" + a + b,
		"two BOMs":          "\ufeff" + a + "\ufeff" + b,
		"UTF-16":            fromPowerShell(a + b),
		"joined":            strings.TrimSpace(a) + strings.TrimSpace(b),
		"joined with BOM":   strings.TrimSpace(a) + "\ufeff" + b,
		"indented":          a + "  " + strings.ReplaceAll(b, "\n", "\n  "),
		"with descriptions": "Bag Attributes\nsubject=CN=a\n" + a + "# next\n" + key + b,
		"with a request":    a + strings.ReplaceAll(b, "CERTIFICATE", "CERTIFICATE REQUEST") + b,
		"with PKCS7":        a + strings.ReplaceAll(b, "CERTIFICATE", "PKCS7") + b,
		"with a public key": a + strings.ReplaceAll(key, "PRIVATE", "PUBLIC") + b,
		"one commented out": a + b + "# " + strings.ReplaceAll(b, "\n", "\n# "),
	} {
		if all, err := parseCertificates(CA, "f", text); err != nil || len(all) != 2 {
			t.Errorf("%s: %d certificates, %v", name, len(all), err)
		}
	}
	for name, tc := range map[string]struct{ text, want string }{
		"truncated":         {b + a[:100], "malformed PEM block"},
		"no last line":      {"\n" + a[:strings.Index(a, "-----END")] + b, "malformed PEM block at line 2;"},
		"no first line":     {a[1:] + b, "malformed PEM block at line 1;"},
		"first commented":   {"#" + a + b, "malformed PEM block"},
		"not base64":        {strings.Replace(a, "\nMI", "\n!I", 1) + b, "malformed PEM block at line 1;"},
		"dashes replaced":   {strings.ReplaceAll(a, "-----", "—–") + b, "malformed PEM block at line 1;"},
		"UTF-16 appended":   {a + fromPowerShell(b), "UTF-8"},
		"UTF-8 appended":    {fromPowerShell(a) + b + strings.Repeat("\n", len(b)%2), "UTF-8"},
		"lower case":        {strings.NewReplacer("BEGIN CERTIFICATE", "begin certificate", "END CERTIFICATE", "end certificate").Replace(a) + b, "at line 1;"},
		"without markers":   {a[len("-----BEGIN CERTIFICATE-----\n"):strings.Index(a, "-----END")] + b, "at line 1;"},
		"another type":      {strings.ReplaceAll(a, "CERTIFICATE", "TRUSTED CERTIFICATE") + b, `"TRUSTED CERTIFICATE" at line 1`},
		"revocation list":   {a + strings.ReplaceAll(b, "CERTIFICATE", "X509 CRL"), `"X509 CRL"`},
		"not a certificate": {strings.ReplaceAll(key, "PRIVATE KEY", "CERTIFICATE") + b, "cannot be read, at line 1"},
	} {
		if _, err := parseCertificates(CA, "f", tc.text); err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: got %v, want %q", name, err, tc.want)
		}
	}
	for text, isComplete := range map[string]bool{a + b: true, "\ufeff" + a + b: false, a + b[:100]: false} {
		if err := CheckSystemBundle(writeText(t, i.files("system").Cert, text)); (err == nil) != isComplete {
			t.Errorf("system bundle %.20q: %v", text, err)
		}
	}
}

func TestFilesSavedOnWindows(t *testing.T) {
	i := newIssuer(t)
	f := i.issue(Node, "node", time.Now(), day)
	f.CA = i.files("ca").Cert
	for _, name := range []string{f.Cert, f.Key, f.CA} {
		writeText(t, name, fromPowerShell(readText(t, name)))
	}
	if _, err := NewServer(ServerOptions{Files: f}); err != nil {
		t.Error(err)
	}
	if _, err := ClientConfig(f); err != nil {
		t.Error(err)
	}
	if _, err := LoadKeyPair(f.Cert, f.Key); err != nil {
		t.Error(err)
	}
}

// A secret file from Windows admits members with the plain file, and older members, which take the
// same file's bytes literally.
func TestSecretSavedOnWindows(t *testing.T) {
	member := func(text string) *Members {
		return newMembers(t, MembersOptions{ServerOptions: ServerOptions{Files: Files{Secret: writeText(t, t.TempDir()+"/secret", text)}}})
	}
	for _, saved := range []string{"\ufeff" + secretA + "\r\n", fromPowerShell(secretA), fromPowerShell(secretA + "\n")} {
		peers := []*Members{member(secretA)}
		if literal, problem := splitSecrets(saved); problem == "" {
			older := member(secretB)
			older.used.Load().secrets = literal
			peers = append(peers, older)
		}
		for n, peer := range peers {
			if dialled, accepted := runHandshake(t, member(saved).Dial, peer.Secure); dialled != nil || accepted != nil {
				t.Errorf("%q, peer %d: %v, %v", saved, n, dialled, accepted)
			}
		}
	}
	if _, err := NewMembers(MembersOptions{Secret: "\ufeff# This file is generated. Do not edit it.\n" + secretA}); err == nil {
		t.Error("a comment after a byte-order mark is a secret")
	}
}

func TestBundleRenews(t *testing.T) {
	i, clock := newIssuer(t), time.Now()
	old := readText(t, i.issue(Client, "app", clock, 2*day).Cert)
	for name, issue := range map[string]func() Files{
		"renewed":      func() Files { return i.issue(Client, "app", clock, 3*day) },
		"older":        func() Files { return i.issue(Client, "app", clock, day) },
		"another name": func() Files { return i.issue(Client, "other", clock, 3*day) },
		"another CA":   func() Files { return newIssuer(t).issue(Client, "app", clock, 3*day) },
	} {
		if b, err := ReadBundle(issue()); err != nil || b.Renews(old) != (name == "renewed") {
			t.Errorf("%s: %v", name, err)
		}
	}
	b, _ := ReadBundle(i.corporateCert("server", x509.Certificate{}))
	_, asClient := b.Config()
	b.AnyUse = true
	if _, err := b.Config(); asClient == nil || err != nil {
		t.Errorf("a server certificate: as a client's %v, for any use %v", asClient, err)
	}
}
