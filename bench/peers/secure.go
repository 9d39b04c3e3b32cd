package main

import (
	"context"
	"crypto/ecdsa"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/certs"
)

// signingKeyFile holds immudb's signing key, beside the certificates.
const signingKeyFile = "signing-key.pem"

// credentials are a client's means of access to a cluster. They are zero for an open cluster.
type credentials struct {
	tls         *tls.Config
	token       string           // a Scribe access key, an etcd token or an immudb password
	verifierKey *ecdsa.PublicKey // checks the signatures of immudb
}

func (c credentials) url(addr string) string {
	if c.tls != nil {
		return "https://" + addr
	}
	return "http://" + addr
}

// appendHost ends an HTTP request line, and appends the headers of every request. The last header
// lacks its line break.
func (c credentials) appendHost(out []byte, addr string) []byte {
	out = append(append(out, " HTTP/1.1\r\nHost: "...), addr...)
	if c.token != "" {
		out = append(append(out, "\r\nAuthorization: Bearer "...), c.token...)
	}
	return out
}

// createCredentials writes a CA, a certificate for each member and an admin key to dir. All
// systems get the same kind of certificate, and negotiate TLS 1.3 with AES-128-GCM.
func createCredentials(dir string, members int) (credentials, error) {
	const lifetime = 365 * 24 * time.Hour
	now := time.Now()
	if _, err := certs.NewAuthority(dir, "peers", lifetime, now, false); err != nil {
		return credentials{}, err
	}
	ca, err := certs.OpenAuthority(dir, now)
	if err != nil {
		return credentials{}, err
	}
	for id := 1; id <= members; id++ {
		hosts := []string{"127.0.0.1", certs.Member{Ledger: "peers", ID: uint64(id)}.String()}
		if _, err := ca.Issue(certs.Node, fmt.Sprintf("member-%d", id), hosts, lifetime, now, false); err != nil {
			return credentials{}, err
		}
	}
	c := credentials{token: client.DrawSecret()}
	if c.tls, err = certs.ClientConfig(certs.Files{CA: filepath.Join(dir, "ca.pem")}); err != nil {
		return credentials{}, err
	}
	c.tls.ServerName = "127.0.0.1"
	return c, os.WriteFile(filepath.Join(dir, "admin.key"), []byte(c.token+"\n"), 0o600)
}

// secureEnv returns the environment that makes member i use the credentials in dir: TLS for
// clients, and mutual TLS between members.
func (c *cluster) secureEnv(dir string, i int) []string {
	name := filepath.Join(dir, fmt.Sprintf("member-%d", i+1))
	ca, cert, key := filepath.Join(dir, "ca.pem"), name+".pem", name+"-key.pem"
	switch c.name {
	case "immudb":
		return []string{"CERT_FILE=" + cert, "KEY_FILE=" + key, "ADMIN_PASSWORD=" + c.token,
			"SIGNING_KEY_FILE=" + filepath.Join(dir, signingKeyFile)}
	case "etcd":
		return []string{"CA_FILE=" + ca, "CERT_FILE=" + cert, "KEY_FILE=" + key}
	}
	return []string{"SCRIBE_TLS_CERT_FILE=" + cert, "SCRIBE_TLS_KEY_FILE=" + key, "SCRIBE_CLUSTER_TLS=require",
		"SCRIBE_CLUSTER_TLS_CA_FILE=" + ca, "SCRIBE_CLUSTER_TLS_CERT_FILE=" + cert, "SCRIBE_CLUSTER_TLS_KEY_FILE=" + key,
		"SCRIBE_ACCESS_ADMIN_KEY_FILE=" + filepath.Join(dir, "admin.key")}
}

// addWriter creates a user who may read and write all keys but is not an administrator, and makes
// it the cluster's client.
func (c *cluster) addWriter(ctx context.Context, isTenant bool) (err error) {
	ctx, cancel := context.WithTimeout(ctx, startTime)
	defer cancel()
	switch c.name {
	case "immudb":
		err = addImmudbWriter(ctx, c)
	case "etcd":
		c.token, err = addEtcdWriter(ctx, c)
	default:
		c.token, err = addScribeWriter(ctx, c, isTenant)
	}
	return err
}

func addScribeWriter(ctx context.Context, c *cluster, isTenant bool) (string, error) {
	admin, err := client.New([]string{c.url(c.addrs[0])}, client.Options{TLS: c.tls, Key: c.token})
	if err != nil {
		return "", err
	}
	defer admin.CloseIdleConnections()
	key := client.NewAccessKey{AccessKey: client.AccessKey{Name: "writer", Role: "writer"}, Secret: client.DrawSecret()}
	if isTenant { // Every key starts with a hexadecimal digit.
		key.Tenant, key.Prefixes = "tenant", strings.Split("0123456789abcdef", "")
		key.PartialPrefix = true
	}
	_, err = admin.AddKey(ctx, key)
	return key.Secret, err
}

// addEtcdWriter returns one of etcd's default ("simple") tokens, which cost less than its JWTs.
func addEtcdWriter(ctx context.Context, c *cluster) (string, error) {
	admin, err := clientv3.New(clientv3.Config{Endpoints: []string{c.url(c.addrs[0])}, TLS: c.tls, DialTimeout: callTime})
	if err != nil {
		return "", err
	}
	defer admin.Close()
	password := client.DrawSecret()
	check := func(_ any, failure error) { err = errors.Join(err, failure) }
	for _, name := range []string{"root", "writer"} {
		check(admin.RoleAdd(ctx, name))
		check(admin.UserAdd(ctx, name, password))
		check(admin.UserGrantRole(ctx, name, name))
	}
	check(admin.RoleGrantPermission(ctx, "writer", "\x00", "\x00", clientv3.PermissionType(clientv3.PermReadWrite)))
	check(admin.AuthEnable(ctx))
	if err != nil {
		return "", err
	}
	session, err := admin.Authenticate(ctx, "writer", password)
	if err != nil {
		return "", err
	}
	return session.Token, nil
}
