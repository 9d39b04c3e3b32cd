// Payments compares durable transfers into one hot account, and between random accounts, with the
// same transfers in PostgreSQL. docs/reference/benchmarks.md describes the method.
package main
