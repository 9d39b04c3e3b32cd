// Command run starts an S3 server for trying out the cold tier, and prints the connection settings.
// If a command follows the flags, run executes that command with the settings in its environment,
// and stops the server when the command exits.
package main
