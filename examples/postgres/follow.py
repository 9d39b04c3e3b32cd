"""Keeps the PostgreSQL table `ledger` equal to the live keys of a Scribe ledger."""

import argparse
import hashlib
from collections.abc import Generator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import Any

import psycopg

from scribe_ledger import Client, Entry, Erasure

SCHEMA = """
CREATE TABLE IF NOT EXISTS ledger (
    id bytea PRIMARY KEY,  -- the key's SHA-256, because a key can be too long for an index
    key text NOT NULL,
    seq bigint NOT NULL,
    time timestamptz NOT NULL,
    writer text NOT NULL,
    subject_id text,
    value bytea,  -- NULL if it is erased or expired, or its subject's key is lost
    json jsonb
);
CREATE INDEX IF NOT EXISTS ledger_subject ON ledger (subject_id) WHERE subject_id IS NOT NULL;
CREATE TABLE IF NOT EXISTS ledger_position (
    only_row boolean PRIMARY KEY DEFAULT true,
    prefix text NOT NULL,
    position text
);
CREATE OR REPLACE FUNCTION ledger_json(value bytea) RETURNS jsonb LANGUAGE plpgsql AS $$
BEGIN
    RETURN convert_from(value, 'UTF8')::jsonb;
EXCEPTION WHEN data_exception OR program_limit_exceeded THEN
    RETURN NULL;
END $$;
"""

PUT = """
INSERT INTO ledger VALUES (%s, %s, %s, %s, %s, %s, %s, ledger_json(%s))
ON CONFLICT (id) DO UPDATE SET (seq, time, writer, subject_id, value, json) = (
    excluded.seq, excluded.time, excluded.writer, excluded.subject_id, excluded.value, excluded.json
)
"""
ERASE = "UPDATE ledger SET value = NULL, json = NULL WHERE subject_id = %s"
EXPIRE = ERASE + " AND seq = ANY(%s) AND value IS NOT NULL"
ADVANCE = "UPDATE ledger_position SET position = %s WHERE position IS NOT DISTINCT FROM %s"


class Copy:
    """The table, and the position in the ledger that it has reached."""

    def __init__(self, db: psycopg.Connection[Any], prefix: str) -> None:
        self.db = db
        db.execute(SCHEMA)
        # A commit that a crash of PostgreSQL loses takes its position along, and is repeated.
        db.execute("SET synchronous_commit = off")
        db.execute("INSERT INTO ledger_position VALUES (true, %s) ON CONFLICT DO NOTHING", [prefix])
        # FOR UPDATE waits for the last commit of a follower that was just killed.
        [row] = db.execute("SELECT prefix, position FROM ledger_position FOR UPDATE")
        if row[0] != prefix:
            raise SystemExit(f"the table is a copy of the prefix {row[0]!r}; use another schema")
        self.position: str | None = row[1]

    @contextmanager
    def advance(self, position: str | None) -> Generator[None]:
        """Commit the changes of the block together with the position."""
        if position is None:
            raise SystemExit("the server sent no position")
        with self.db.transaction():
            if self.db.execute(ADVANCE, [position, self.position]).rowcount != 1:
                raise SystemExit("another follower is updating the table")
            yield
        self.position = position

    def apply(self, batch: list[Entry]) -> None:
        with self.advance(batch[-1].position):
            for e in batch:
                if e.key_missing and not e.lost:
                    raise SystemExit(f"the server cannot decrypt entry {e.seq}; see scribe doctor")
                key = e.key.encode(errors="surrogateescape")
                row_id = hashlib.sha256(key).digest()
                if e.deleted:
                    self.db.execute("DELETE FROM ledger WHERE id = %s", [row_id])
                else:
                    text = key.decode(errors="backslashreplace").replace("\0", r"\x00")
                    row = [row_id, text, e.seq, e.time, e.principal, e.subject_id, e.value, e.value]
                    self.db.execute(PUT, row)

    def erase(self, erasure: Erasure) -> None:
        with self.advance(erasure.position):
            self.db.execute(ERASE, [erasure.subject_id])

    def expire(self, ledger: Client, expiry: Erasure) -> None:
        """Drop the values that have expired. The subject's newer values remain."""
        records = ledger.subject_records(subject_id=expiry.subject_id, keys_only=True)
        unreadable = [e.seq for e in records if e.erased]
        with self.advance(expiry.position):
            self.db.execute(EXPIRE, [expiry.subject_id, unreadable])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("endpoints", help="URLs of the nodes, separated by commas")
    parser.add_argument("verifier", type=Path, help="file with the ledger's verifier key")
    parser.add_argument("database", help="connection string of PostgreSQL")
    parser.add_argument("--prefix", default="", help="copy only the keys that start with this")
    parser.add_argument("--access-key-file", type=Path, help="file with the key")
    parser.add_argument("--ca", help="file with the CA of the nodes' certificates")
    parser.add_argument("--trust", default="follow.trust", help="file for the newest checkpoint")
    args = parser.parse_args()
    ledger = Client(
        args.endpoints.split(","),
        verify=args.verifier.read_text(),
        state_file=args.trust,
        access_key=args.access_key_file,
        ca_file=args.ca,
    )
    with ledger, psycopg.connect(args.database, autocommit=True) as db:
        copy = Copy(db, args.prefix)
        first = None if copy.position else 0
        for batch in ledger.watch_batches(
            args.prefix,
            from_seq=first,
            after=copy.position,
            on_erasure=copy.erase,
            on_expiry=partial(copy.expire, ledger),
        ):
            copy.apply(batch)


if __name__ == "__main__":
    main()
