// Command run starts an S3 server for a person to try the cold tier against, and says how to reach it. With a command
// behind its flags it runs that, with nodes it starts configured for the server, and ends the server behind it.
package main
