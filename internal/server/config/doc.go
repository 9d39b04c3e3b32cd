// Package config builds a validated Config from flags, environment variables and a TOML file.
//
// Flags override the environment, which overrides the file, which overrides the defaults. For an
// unknown key or variable, or an invalid value, Load returns an *Error: a single line that names
// the source, the key and the expected value. The caller should print it and exit with status 2.
//
// The table in fields.go is the only schema. It defines each setting's TOML key, from which the
// SCRIBE_SECTION_KEY variable is derived, and its short variable, flag, bounds and help text. The
// parsers, --help and docs/reference/configuration.md are all driven by this table.
//
// Load scales the default sizes to the available memory: the lowest of the machine's memory and the
// limits of the process's cgroup (v1 or v2) and its ancestors. Swap is ignored, as are limit files
// that are missing or malformed.
//
// All I/O goes through the readFile function passed to Load, normally [ReadFile]. Apart from the
// working directory, Load asks the system nothing else, so it cannot check whether a port is free or
// a directory belongs to another node.
//
// Secrets are held in a [Secret], which prints as a placeholder in every format. Call Reveal only
// where the secret is used, and never log the result.
package config
