package config

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"strings"
)

// Load builds a Config from args (without the binary's name) and environ (as returned by
// os.Environ). It uses readFile to read the configuration file, credential files and memory limits.
// Every error is an *Error.
//
// For --help and --version, Load returns immediately after parsing the flags. For a probe, files
// may have become invalid since the node started, so their errors are returned in Config.Invalid.
func Load(args, environ []string, readFile func(name string) ([]byte, error)) (Config, error) {
	return load(args, environ, readFile, (*loader).validate)
}

// LoadStore loads the settings that a tool needs to open the archive at url and its key store. It
// accepts any member's configuration, including the settings that a read-only node rejects.
func LoadStore(url string, environ []string, readFile func(name string) ([]byte, error)) (Config, error) {
	return load([]string{"--read-only", "--bucket", url}, environ, readFile, (*loader).validateStore)
}

// LoadOwnStores is like LoadStore, but the tier is the one that the settings name, if any.
func LoadOwnStores(environ []string, readFile func(name string) ([]byte, error)) (Config, error) {
	return load(nil, environ, readFile, (*loader).checkErasure)
}

func load(args, environ []string, readFile func(string) ([]byte, error), validate func(*loader) error) (Config, error) {
	c := Default()
	l := newLoader(&c)
	l.readFile = readFile
	for _, item := range environ {
		if home, ok := strings.CutPrefix(item, "HOME="); ok {
			l.home = home
		}
	}
	flags, err := l.parseFlags(args)
	if err != nil {
		return Config{}, err
	}
	if c.Mode == ShowHelp || c.Mode == ShowVersion {
		return c, nil
	}
	vars, err := l.parseEnviron(environ)
	if err != nil {
		return Config{}, err
	}
	c.File = flags[configFlag]
	if c.File == "" {
		c.File = vars[configEnv]
	}
	if c.File, err = l.expandHome(c.File, origin{source: c.File}); err != nil {
		return Config{}, err
	}
	c.Invalid = l.loadFile()
	if c.Invalid != nil && !c.Mode.IsProbe() {
		return Config{}, c.Invalid
	}
	if err := l.applyEnviron(vars); err != nil {
		return Config{}, err
	}
	if err := l.applyFlags(flags); err != nil {
		return Config{}, err
	}
	if err := l.applyPortable(); err != nil {
		return Config{}, err
	}
	l.fitMemory()
	l.applyAWSVariables("tier", &c.Tier.S3, environ)
	l.applyAWSVariables("erasure", &c.Erasure.S3, environ)
	given := l.fieldTexts()
	for _, check := range []func(*loader) error{(*loader).readCredentials, validate} {
		if c.Invalid == nil {
			c.Invalid = check(l)
		}
	}
	if c.Invalid != nil && !c.Mode.IsProbe() {
		return Config{}, c.Invalid
	}
	if c.Mode == PrintConfig {
		c.Settings = l.listSettings(given)
	}
	return c, nil
}

// loadFile applies the configuration file, if there is one.
func (l *loader) loadFile() error {
	if l.c.File == "" {
		return nil
	}
	data, err := l.readFile(l.c.File)
	if err != nil {
		return fileError(l.c.File, err, "--config or SCRIBE_CONFIG")
	}
	return l.applyFile(l.c.File, data)
}

// fileError returns the error for an unreadable file that setting refers to.
func fileError(name string, err error, setting string) error {
	if errors.Is(err, fs.ErrNotExist) {
		return &Error{Source: name, Problem: "no such file; check " + setting}
	}
	// Source already names the path, so do not repeat it from the fs.PathError.
	if path, ok := errors.AsType[*fs.PathError](err); ok {
		err = path.Err
	}
	return &Error{Source: name, Problem: fmt.Sprintf("cannot read the file: %v; check %s", err, setting)}
}

// loader holds the configuration being built and the origin of each value.
type loader struct {
	c      *Config
	fields []field
	byKey  map[string]*field
	source map[string]origin // by key; absent for defaults
	scaled []string          // keys whose defaults were lowered to fit the memory

	home     string // expansion of ~
	readFile func(name string) ([]byte, error)
}

// origin identifies where a value was set, for error messages.
type origin struct{ source, name string }

func (o origin) newError(problem string) *Error {
	return &Error{Source: o.source, Key: o.name, Problem: problem}
}

func newLoader(c *Config) *loader {
	l := &loader{c: c, fields: schemaFields(c), byKey: make(map[string]*field), source: make(map[string]origin)}
	for i := range l.fields {
		l.byKey[l.fields[i].key] = &l.fields[i]
	}
	return l
}

// set parses text, which came from o, into f.
func (l *loader) set(f *field, text string, o origin) error {
	text, err := l.expandValue(f, text, o)
	if err != nil {
		return err
	}
	if !f.to.setText(text) {
		return l.invalidValue(f, text, o)
	}
	l.source[f.key] = o
	return nil
}

func (l *loader) invalidValue(f *field, found string, o origin) *Error {
	switch f.to.(type) {
	case secretValue:
		found = redacted
	case urlValue, joinValue, bucketValue, originsValue:
		if strings.Contains(found, "@") { // may contain a password
			found = redacted
		}
	}
	const longest = 60
	if len(found) > longest {
		found = found[:longest] + "…"
	}
	return o.newError(fmt.Sprintf("invalid value %q; it must be %s", found, f.to.describeValid()))
}

// ColdDir returns the directory of a node's private store, which is the dir backend's default.
func ColdDir(dataDir string) string { return filepath.Join(dataDir, "cold") }

// LogValue returns every setting under its key, with secrets redacted.
func (c Config) LogValue() slog.Value {
	var attrs []slog.Attr
	for _, f := range schemaFields(&c) {
		attrs = append(attrs, slog.String(f.key, f.to.formatText()))
	}
	return slog.GroupValue(attrs...)
}

// String returns one line per setting, with secrets redacted.
func (c Config) String() string {
	var b strings.Builder
	for _, f := range schemaFields(&c) {
		fmt.Fprintf(&b, "%s = %s\n", f.key, f.to.formatText())
	}
	return b.String()
}
