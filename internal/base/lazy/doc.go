// Package lazy postpones work that would otherwise slow the start of every program that links a
// package, whether or not that program needs the result.
package lazy
