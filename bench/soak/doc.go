// Command soak shows whether a node slows down or grows under an hour of mixed load. It needs Linux.
//
// Each minute has a steady part: 50 % gets, 35 % puts, 5 % deletes, 5 % ranges of ten keys and 5 % proofs, at a fixed rate, with
// latency counted from the moment a request was due. A burst of puts and gets at full speed follows, in turns at the node and
// at the bare handler, so that a change of the machine's speed cancels in their ratio. On a busy machine the ratio of their CPU
// times is the steadier one. The report compares the last ten minutes with the first ten.
//
// Each caller owns its keys, and so knows what every answer must be. A watch follows the keys of the first caller. A wrong answer
// ends the run with status 1; figures never do. A request that meets overload or a timeout is repeated and counted.
package main
