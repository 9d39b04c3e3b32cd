package config

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
)

// Format returns a configuration file with the settings of c that differ from the defaults, and those
// with the given keys. It writes a placeholder for a Secret, so c should name files instead.
func (c Config) Format(alwaysKeys ...string) []byte {
	defaults := Default()
	defaultFields := schemaFields(&defaults)

	var sections []string
	lines := make(map[string]string)
	for i, f := range schemaFields(&c) {
		isDefault := f.to.formatText() == defaultFields[i].to.formatText()
		if isDefault && !slices.Contains(alwaysKeys, f.key) {
			continue
		}

		section, name, _ := strings.CutLast(f.key, ".")
		if lines[section] == "" {
			sections = append(sections, section)
		}
		lines[section] += name + " = " + f.formatTOML() + "\n"
	}

	file := bytes.NewBufferString("# `scribe-node --config FILE config print` lists all settings.\n")
	for _, section := range sections {
		fmt.Fprintf(file, "\n[%s]\n%s", section, lines[section])
	}
	return file.Bytes()
}

// formatTOML returns the field's value in TOML syntax.
func (f *field) formatTOML() string {
	if f.to.acceptsType("") {
		return quoteTOML(f.to.formatText())
	}
	return f.to.formatText()
}
