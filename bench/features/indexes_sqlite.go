package main

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"time"
)

// An sqliteFile has the same documents as a ledger.
type sqliteFile struct {
	file      string
	customers int
}

func (d *sqliteFile) run(input io.Reader, commands ...string) ([]byte, error) {
	cmd := exec.Command("sqlite3", append([]string{"-bail", d.file}, commands...)...)
	cmd.Stdin, cmd.Stderr = input, os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("sqlite3: %w", err)
	}
	return out, nil
}

func (d *sqliteFile) fill() error {
	r, w := io.Pipe()
	defer r.Close()
	go func() {
		rows := bufio.NewWriter(w)
		for i := range d.customers * perCustomer {
			key, value := document(i, d.customers)
			fmt.Fprintf(rows, "%s\x1f%s\x1e", key, value) // the separators of SQLite's ascii mode
		}
		w.CloseWithError(rows.Flush())
	}()
	_, err := d.run(r, "PRAGMA journal_mode = OFF; PRAGMA cache_size = -1000000",
		"CREATE TABLE transfers (key TEXT PRIMARY KEY, value TEXT)", ".import --ascii /dev/stdin transfers",
		"CREATE INDEX by_customer ON transfers (value ->> '$.customer.id', value ->> '$.date')")
	return err
}

// timeQueries is a queryRound that is long enough to make the start of the process negligible.
func (d *sqliteFile) timeQueries() (time.Duration, error) {
	const queries = 10 * queriesPerRound
	var script bytes.Buffer
	for range queries {
		fmt.Fprintf(&script, "SELECT key, value FROM transfers WHERE value ->> '$.customer.id' = %d;\n", rand.IntN(d.customers))
	}
	began := time.Now()
	out, err := d.run(&script)
	took := time.Since(began)
	if n := bytes.Count(out, []byte("EUR")); err == nil && n != queries*perCustomer {
		err = fmt.Errorf("SQLite returned %d results, want %d", n, queries*perCustomer)
	}
	return took / queries, err
}
