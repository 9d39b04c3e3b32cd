// Command etcd-member runs one embedded etcd member with default settings: every write is synced,
// and quota, snapshot count and timing are unchanged. Only the addresses, data directory and log
// level are set. With https URLs, it reads the paths of its PEM files from CERT_FILE, KEY_FILE and
// CA_FILE, and gives gRPC a port of its own.
package main
