"""Compares each value that a reader finds in a Parquet export with an NDJSON history.

Usage: compare_parquet.py READER FOLDER HISTORY
"""

import base64
import json
import os
import sys
import time
from datetime import UTC, datetime
from pathlib import Path

# Each reader also selects these rows with a filter, for which it may trust the files' statistics.
FILTERS = [("value", "25000"), ("value", ""), ("key", "balances/ann"), ("op", "delete")]


def read_duckdb(files):
    import duckdb

    table = duckdb.read_parquet(files)
    yield table.to_arrow_table().to_pylist()
    for column, value in FILTERS:
        yield table.filter(f"{column} = '{value}'").to_arrow_table().to_pylist()


def read_pyarrow(files):
    import pyarrow.parquet as pq

    yield pq.read_table(files, page_checksum_verification=True).to_pylist()
    for column, value in FILTERS:
        yield pq.read_table(files, filters=[(column, "=", value)]).to_pylist()


def read_polars(files):
    import polars

    table = polars.scan_parquet(files)
    yield table.collect().to_dicts()
    for column, value in FILTERS:
        yield table.filter(polars.col(column) == value).collect().to_dicts()


def read_fastparquet(files):
    import fastparquet

    def rows_of(frame):
        return frame.astype(object).where(frame.notna(), None).to_dict("records")

    table = fastparquet.ParquetFile(files)
    yield rows_of(table.to_pandas())
    for column, value in FILTERS:
        frame = table.to_pandas(filters=[(column, "==", value)])  # selects whole row groups
        yield rows_of(frame[frame[column] == value])


def read_pyspark(files):
    from pyspark.sql import SparkSession

    os.environ["SPARK_LOCAL_IP"] = "127.0.0.1"
    builder = SparkSession.builder.master("local[1]").config("spark.ui.enabled", "false")
    spark = builder.config("spark.driver.host", "127.0.0.1").getOrCreate()
    table = spark.read.parquet(*files)
    yield [row.asDict() for row in table.collect()]
    for column, value in FILTERS:
        yield [row.asDict() for row in table.filter(table[column] == value).collect()]
    spark.stop()


def parse_history_row(line):
    row = json.loads(line)
    row["time"] = datetime.fromisoformat(row["time"])
    for name in "key", "value":
        if name + "_b64" in row:
            row[name + "_bytes"] = base64.b64decode(row.pop(name + "_b64"))
    return row


def compare(got, want):
    if len(got) != len(want) or not want:
        sys.exit(f"got {len(got)} rows, want {len(want)}")
    for row, expected in zip(sorted(got, key=lambda row: row["seq"]), want, strict=True):
        if row["time"].tzinfo is None:  # Spark returns local times, and fastparquet UTC
            row["time"] = row["time"].replace(tzinfo=UTC)
        for column in row.keys() | expected.keys():
            a, b = row.get(column), expected.get(column)
            if a != b:
                sys.exit(f"{column} of seq {expected['seq']}: got {a!r:.80}, want {b!r:.80}")


def main(reader, folder, history):
    os.environ["TZ"] = "UTC"
    time.tzset()
    rows = [parse_history_row(line) for line in Path(history).read_bytes().splitlines()]
    wanted = [rows] + [[row for row in rows if row.get(c) == value] for c, value in FILTERS]
    files = sorted(str(path) for path in Path(folder).resolve().glob("*.parquet"))
    for got, want in zip(globals()["read_" + reader](files), wanted, strict=True):
        compare(got, want)


if __name__ == "__main__":
    main(*sys.argv[1:])
