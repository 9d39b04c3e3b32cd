package config

import (
	"maps"
	"regexp"
	"slices"
	"strings"
)

const configEnv = "SCRIBE_CONFIG"

// clientEnv are read by the scribe command. A node that runs in the same environment leaves them alone.
func clientEnv() []string {
	return []string{"SCRIBE_ENDPOINT", "SCRIBE_CA_FILE", "SCRIBE_CERT_FILE", "SCRIBE_KEY_FILE", "SCRIBE_KEY", "SCRIBE_KEY_FROM",
		"SCRIBE_CONTEXT", "SCRIBE_PREFER_REGIONS", "SCRIBE_DETAILED_EXIT_CODES"}
}

// serviceLink matches the names that Kubernetes makes of a Service called scribe or scribe-something, but for NAME_PORT. It is read only.
var serviceLink = regexp.MustCompile(`_(SERVICE_HOST|SERVICE_PORT(_\w+)?|PORT_\d+_(TCP|UDP|SCTP)(_[A-Z_]+)?)$`)

// isServiceLink says whether Kubernetes or a Docker link has set a variable. SCRIBE_PORT=8001 is none: somebody means the node by it.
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

// parseEnviron picks the SCRIBE_ variables out of environ and refuses those that do not exist. A variable set to the
// empty text counts as not set, as compose files write it.
func (l *loader) parseEnviron(environ []string) (map[string]string, error) {
	known := append(clientEnv(), configEnv)
	for i := range l.fields {
		f := &l.fields[i]
		known = append(known, f.env())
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
				Problem: "there is no such variable; the nearest is " + nearest(name, known)}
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
		general, ok := vars[f.env()]
		if !ok {
			continue
		}
		before := f.to.text()
		if err := l.set(f, general, origin{"environment", f.env()}); err != nil {
			return err
		}
		if hasShort && before != f.to.text() {
			return &Error{Source: "environment", Key: f.short,
				Problem: "says " + before + ", but " + f.env() + " says " + f.to.text() + "; set only one of them"}
		}
	}
	return nil
}
