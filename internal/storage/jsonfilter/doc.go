// Package jsonfilter evaluates conditions on JSON values: the filter expressions and the where
// conditions of lists and watches. Servers and verifying clients share it, so both select the same
// entries.
//
// The filter language is a subset of Expr (https://expr-lang.org) and uses its lexer. It does not
// use Expr's parser or virtual machine, which round numbers to int64 or float64, and whose use of
// reflection stops the linker from dropping unused methods in every program that imports the client.
//
// A [Condition] holds a syntax tree of the [Node] types. Evaluation never fails, and its cost is
// linear in the size of the value, with a factor that the parser limits. The package does no I/O
// and reads no clock. Conditions are safe for concurrent use once they are built.
package jsonfilter
