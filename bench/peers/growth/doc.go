// Command growth tabulates and plots read performance against the number of entries, from the
// output of the engine benchmark:
//
//	for n in 1000000 3000000 10000000 30000000; do
//	  go test -C bench/peers -run '^$' -bench Engine -timeout 0 ./engine -args -entries $n -phases bulk,open,hot,tenth >$n.txt
//	done
//	go run -C bench/peers ./growth -svg growth.svg *.txt
package main
