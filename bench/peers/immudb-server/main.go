package main

import (
	"crypto/tls"
	"flag"
	"log"
	"os"

	"github.com/codenotary/immudb/embedded/logger"
	"github.com/codenotary/immudb/pkg/server"
)

func main() {
	log.SetFlags(0)
	log.SetPrefix("immudb-server: ")
	dir := flag.String("data-dir", "", "`directory` for its data")
	port := flag.Int("port", 0, "loopback `port` for clients")
	flag.Parse()
	if err := run(*dir, *port); err != nil {
		log.Fatal(err)
	}
}

func run(dir string, port int) error {
	cert, err := tls.LoadX509KeyPair(os.Getenv("CERT_FILE"), os.Getenv("KEY_FILE"))
	if err != nil {
		return err
	}
	options := server.DefaultOptions().WithDir(dir).WithSynced(true).
		WithAddress("127.0.0.1").WithPort(port).
		WithWebServer(false).WithMetricsServer(false).WithPgsqlServer(false).
		WithTLS(&tls.Config{Certificates: []tls.Certificate{cert}}).
		WithAdminPassword(os.Getenv("ADMIN_PASSWORD")).
		WithSigningKey(os.Getenv("SIGNING_KEY_FILE"))
	options.NoHistograms = true
	s := server.DefaultServer()
	s.WithOptions(options)
	s.WithLogger(logger.NewSimpleLoggerWithLevel("immudb", os.Stderr, logger.LogError))
	if err := s.Initialize(); err != nil {
		return err
	}
	return s.Start() // returns after SIGTERM
}
