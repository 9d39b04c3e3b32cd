package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/bench/internal/localnode"
)

// A transfer is one call of a function, so no lock is held across a round trip. The function locks
// the accounts in descending order, which avoids deadlocks and takes the hot account last.
const schema = `
CREATE TABLE accounts (id int PRIMARY KEY, balance bigint NOT NULL CHECK (balance >= 0)) WITH (fillfactor = 50);
CREATE TABLE transfers (id bigserial PRIMARY KEY, payer int, payee int, cents bigint, at timestamptz DEFAULT now());
INSERT INTO accounts SELECT generate_series(0, %d), %d;
CREATE FUNCTION transfer(a int, b int, n bigint) RETURNS void LANGUAGE plpgsql AS $$ BEGIN
  INSERT INTO transfers (payer, payee, cents) VALUES (a, b, n);
  IF a > b THEN n := -n; END IF;
  UPDATE accounts SET balance = balance + n WHERE id = greatest(a, b);
  UPDATE accounts SET balance = balance - n WHERE id = least(a, b);
END $$;
VACUUM ANALYZE;
CHECKPOINT;`

const script = `\set payer random(1, :accounts)
\set payee %s
\set cents random(1, 100)
SELECT transfer(:payer, :payee, :cents);
`

// postgres is a server with a temporary directory. Its durability settings are the defaults.
type postgres struct{ dir, url string }

// runAsOwner runs a program and returns its output. PostgreSQL does not run as root.
func runAsOwner(ctx context.Context, input string, args ...string) (string, error) {
	if os.Getuid() == 0 {
		args = append([]string{"runuser", "-u", "postgres", "--"}, args...)
	}
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Stdin, cmd.Dir = strings.NewReader(input), os.TempDir()
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", cmd, err, out)
	}
	return strings.TrimSpace(string(out)), nil
}

func postgresProgram(name string) string { return filepath.Join(*postgresBin, name) }

// start starts the server and funds the accounts. The caller must call stop, even after an error.
func (p *postgres) start(ctx context.Context) error {
	address, err := localnode.FreeAddress()
	if err != nil {
		return err
	}
	if p.dir, err = runAsOwner(ctx, "", "mktemp", "-d"); err != nil {
		return err
	}
	p.url = "postgres://bench@" + address + "/postgres?sslmode=disable"
	host, port, _ := net.SplitHostPort(address)
	settings := fmt.Sprintf("-h %s -p %s -k '' -N %d -c shared_buffers=1GB -c max_wal_size=8GB", host, port, *callers+10)
	if _, err := runAsOwner(ctx, "", postgresProgram("initdb"), "-D", p.dir, "-U", "bench", "-A", "trust", "--no-locale"); err != nil {
		return err
	}
	if _, err := runAsOwner(ctx, "", postgresProgram("pg_ctl"), "start", "-D", p.dir, "-l", filepath.Join(p.dir, "log"), "-o", settings); err != nil {
		return err
	}
	_, err = runAsOwner(ctx, fmt.Sprintf(schema, *accounts, openingBalance), postgresProgram("psql"), "-X", "-v", "ON_ERROR_STOP=1", p.url)
	return err
}

func (p *postgres) stop() {
	if p.dir != "" {
		runAsOwner(context.Background(), "", postgresProgram("pg_ctl"), "stop", "-D", p.dir, "-m", "immediate")
		os.RemoveAll(p.dir)
	}
}

// rows includes a small pool, because waiting for a row lock costs more than waiting for a connection.
func (p *postgres) rows() []row {
	return []row{p.newRow("hot", "0", *callers), p.newRow("hot, 2 connections", "0", 2), p.newRow("spread", "random(1, :accounts)", *callers)}
}

func (p *postgres) newRow(name, payee string, connections int) row {
	return row{"PostgreSQL, " + name, func(ctx context.Context) (float64, error) {
		out, err := runAsOwner(ctx, fmt.Sprintf(script, payee), postgresProgram("pgbench"), "-n", "-M", "prepared", "-f", "-",
			"-D", fmt.Sprint("accounts=", *accounts), "-c", fmt.Sprint(connections), "-T", fmt.Sprint(*seconds), p.url)
		if err != nil {
			return 0, err
		}
		rate := regexp.MustCompile(`tps = ([0-9.]+)`).FindStringSubmatch(out)
		if rate == nil {
			return 0, fmt.Errorf("pgbench reported no rate: %s", out)
		}
		return strconv.ParseFloat(rate[1], 64)
	}}
}
