package config

import (
	"maps"
	"regexp"
	"slices"
	"strings"
)

const configEnv = "SCRIBE_CONFIG"

// clientEnv returns the variables of the scribe command, which a node ignores.
func clientEnv() []string {
	return []string{"SCRIBE_ENDPOINT", "SCRIBE_CA_FILE", "SCRIBE_CERT_FILE", "SCRIBE_KEY_FILE", "SCRIBE_KEY", "SCRIBE_KEY_FROM",
		"SCRIBE_CONTEXT", "SCRIBE_PREFER_REGIONS", "SCRIBE_DETAILED_EXIT_CODES"}
}

// serviceLink matches the variables that Kubernetes generates for a Service named scribe or
// scribe-*. It does not match NAME_PORT. It is never modified.
var serviceLink = regexp.MustCompile(`_(SERVICE_HOST|SERVICE_PORT(_\w+)?|PORT_\d+_(TCP|UDP|SCTP)(_[A-Z_]+)?)$`)

// isServiceLink reports whether Kubernetes or a Docker link set the variable. SCRIBE_PORT=8001 is
// not a link: it is a user's attempt to configure the node.
func isServiceLink(name string, vars map[string]string) bool {
	for port, text := range vars {
		service, isPort := strings.CutSuffix(port, "_PORT")
		scheme, _, _ := strings.Cut(text, "://")
		if isPort && slices.Contains([]string{"tcp", "udp", "sctp"}, scheme) &&
			(name == port || name == service+"_NAME" || strings.HasPrefix(name, service+"_ENV_")) {
			return true
		}
	}
	return serviceLink.MatchString(name)
}

// parseEnviron returns the SCRIBE_ variables in environ and rejects unknown ones. Empty variables
// are treated as unset, because Compose files commonly produce them.
func (l *loader) parseEnviron(environ []string) (map[string]string, error) {
	known := append(clientEnv(), configEnv)
	for i := range l.fields {
		f := &l.fields[i]
		known = append(known, f.envName())
		if f.short != "" {
			known = append(known, f.short)
		}
	}
	vars := make(map[string]string)
	for _, item := range environ {
		name, text, _ := strings.Cut(item, "=")
		if !strings.HasPrefix(name, envPrefix) {
			continue
		}
		vars[name] = text
	}
	for _, name := range slices.Sorted(maps.Keys(vars)) {
		if !slices.Contains(known, name) && !isServiceLink(name, vars) {
			return nil, &Error{Source: "environment", Key: name,
				Problem: "unknown variable; the closest match is " + closestMatch(name, known)}
		}
	}
	maps.DeleteFunc(vars, func(_, text string) bool { return text == "" })
	return vars, nil
}

func (l *loader) applyEnviron(vars map[string]string) error {
	for i := range l.fields {
		f := &l.fields[i]
		short, hasShort := vars[f.short]
		if hasShort {
			if err := l.set(f, short, origin{"environment", f.short}); err != nil {
				return err
			}
		}
		general, ok := vars[f.envName()]
		if !ok {
			continue
		}
		before := f.to.formatText()
		if err := l.set(f, general, origin{"environment", f.envName()}); err != nil {
			return err
		}
		if hasShort && before != f.to.formatText() {
			return &Error{Source: "environment", Key: f.short,
				Problem: "is " + before + ", but " + f.envName() + " is " + f.to.formatText() + "; set only one of them"}
		}
	}
	return nil
}
