package main

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/localnode"
	"github.com/scribe-ledger/scribe/internal/test/postgres"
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

const pgbenchScript = `\set payer random(1, :accounts)
\set payee %s
\set cents random(1, 100)
SELECT transfer(:payer, :payee, :cents);
`

// A postgresBank is the PostgreSQL side of the comparison.
type postgresBank struct{ postgres.Server }

// open starts the server and funds the accounts. The caller must call Stop, even after an error.
func (p *postgresBank) open(ctx context.Context) error {
	addrs, err := localnode.FreeAddresses(1)
	if err != nil {
		return err
	}
	err = p.Start(ctx, addrs[0], fmt.Sprintf("-N %d -c shared_buffers=1GB -c max_wal_size=8GB", *payers+20))
	if err != nil {
		return err
	}
	_, err = p.Query(ctx, fmt.Sprintf(schema, *accounts, openingBalance))
	return err
}

// rows includes smaller pools, because waiting for a row lock costs more than waiting for a
// connection.
func (p *postgresBank) rows() []paymentRow {
	rows := []paymentRow{p.newRow("hot", "0", *payers)}
	for _, n := range []int{1, 2, 3, 4, 8, 16} {
		rows = append(rows, p.newRow(fmt.Sprint("hot, pool of ", n), "0", n))
	}
	rows = append(rows, p.newRow("spread", "random(1, :accounts)", *payers))
	for _, load := range []pythonLoad{inProcesses(1), inTasks()} {
		rows = append(rows, pythonRows("PostgreSQL, hot", p.URL, load, func(int64) {})...)
	}
	return rows
}

func (p *postgresBank) newRow(name, payee string, connections int) paymentRow {
	return paymentRow{"PostgreSQL, " + name, func(ctx context.Context, window time.Duration) (float64, error) {
		out, err := postgres.Run(ctx, fmt.Sprintf(pgbenchScript, payee), "pgbench", "-n", "-M", "prepared", "-f", "-",
			"-D", fmt.Sprint("accounts=", *accounts), "-c", fmt.Sprint(connections), "-T", fmt.Sprint(window.Seconds()), p.URL)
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
