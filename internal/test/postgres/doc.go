// Package postgres runs a temporary instance of Debian's PostgreSQL on loopback, for tests and benchmarks.
package postgres
