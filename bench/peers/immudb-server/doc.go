// Command immudb-server runs immudb on loopback, with TLS, authentication, synced writes and signed
// states. It serves only gRPC, and connects to nothing. CERT_FILE, KEY_FILE and SIGNING_KEY_FILE
// name its PEM files, and ADMIN_PASSWORD is the password of the user immudb.
package main
