// Package hashindex implements a hash table of record numbers, for owners that store their records
// in a list. A slot takes 8 bytes and holds no pointer, so a lookup usually touches one cache line,
// and the garbage collector never scans the table. It is not safe for concurrent use.
package hashindex
