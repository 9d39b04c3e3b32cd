package config

import "path/filepath"

// The package's service reads its settings from packageConfigDir, and can write only to packageDataDir.
const (
	packageConfigDir = "/etc/scribe"
	packageDataDir   = "/var/lib/scribe"
)

// applyPortable makes the file's paths independent of the working directory, if node.portable is set.
// That is not the default, because a relative node.data_dir would then name another, empty directory.
func (l *loader) applyPortable() error {
	if !l.c.Node.Portable {
		return nil
	}
	if l.c.File == "" {
		return l.conflictError("has no effect without a configuration file; set --config, or remove this setting", "node.portable")
	}
	dir, err := filepath.Abs(filepath.Dir(l.c.File))
	if err != nil {
		return fileError(l.c.File, err, "--config or SCRIBE_CONFIG")
	}

	for _, f := range l.fields {
		text, isText := f.to.(textValue)
		isPathInFile := isText && text.isPath && l.source[f.key].name == f.key
		if isPathInFile && *text.p != "" && !filepath.IsAbs(*text.p) {
			*text.p = filepath.Join(dir, *text.p)
		}
	}

	_, hasDataDir := l.source["node.data_dir"]
	switch {
	case hasDataDir:
		// The user's choice holds everywhere.
	case dir == packageConfigDir:
		l.c.Node.DataDir = packageDataDir
	default:
		l.c.Node.DataDir = filepath.Join(dir, l.c.Node.DataDir)
	}
	return nil
}
