// Package spool stores data of any size for random access, in bounded memory.
package spool
