package config

import "strings"

const configFlag = "config"

// parseFlags parses --name value, --name=value, and a bare --name for booleans. If a flag is
// repeated, the last value wins. It sets the Mode and returns the other values, which are applied
// last because they take precedence.
func (l *loader) parseFlags(args []string) (map[string]string, error) {
	set := make(map[string]string)
	health := Run
	for len(args) > 0 {
		arg := args[0]
		args = args[1:]
		if arg == "config" && len(args) > 0 && args[0] == "print" {
			l.c.Mode, args = max(l.c.Mode, PrintConfig), args[1:]
			continue
		}
		if mode, ok := healthMode(arg, health); ok {
			l.c.Mode, health = max(l.c.Mode, mode), mode
			continue
		}
		dashed, text, hasText := strings.Cut(arg, "=")
		name := strings.TrimPrefix(strings.TrimPrefix(dashed, "-"), "-")
		if !strings.HasPrefix(arg, "-") || name == "" {
			return nil, &Error{Source: "command line", Key: arg, Problem: "unexpected argument; expected flags, config print, or health [ready|live|stoppable]; see --help"}
		}
		if mode, ok := modeOf(name); ok {
			if hasText {
				return nil, &Error{Source: "command line", Key: "--" + name, Problem: "takes no value"}
			}
			if l.c.Mode < mode {
				l.c.Mode = mode
			}
			continue
		}
		f := l.byFlag(name)
		switch {
		case name == "key":
			return nil, &Error{Source: "command line", Key: "--key",
				Problem: "unknown flag; pass an access key in a file, with --admin-key-file or --join-key-file"}
		case f == nil && name != configFlag:
			return nil, &Error{Source: "command line", Key: "--" + name,
				Problem: "unknown flag; the closest match is --" + closestMatch(name, l.flagNames())}
		case hasText:
		case f != nil && isBoolFlag(f):
			text = "true"
		case len(args) == 0 || strings.HasPrefix(args[0], "--"):
			return nil, &Error{Source: "command line", Key: "--" + name, Problem: "needs a value: " + l.expectedValue(f)}
		default:
			text, args = args[0], args[1:]
		}
		if text == "" {
			// An unset shell variable must not silently replace the value from the file or the environment.
			return nil, &Error{Source: "command line", Key: "--" + name, Problem: "needs a value: " + l.expectedValue(f)}
		}
		set[name] = text
	}
	return set, nil
}

// healthMode parses one word of "health [ready|live|stoppable]", given the mode selected by the
// preceding words.
func healthMode(word string, before Mode) (Mode, bool) {
	switch word {
	case "health":
		return AskHealth, before == Run
	case "ready":
		return AskReady, before == AskHealth
	case "live":
		return AskLive, before == AskHealth
	case "stoppable":
		return AwaitStoppable, before == AskHealth
	}
	return Run, false
}

// IsProbe reports whether the mode queries a running node.
func (m Mode) IsProbe() bool { return m >= AskHealth && m <= AwaitStoppable }

func modeOf(name string) (Mode, bool) {
	switch name {
	case "help", "h":
		return ShowHelp, true
	case "version":
		return ShowVersion, true
	case "check-config":
		return CheckConfig, true
	}
	return Run, false
}

func (l *loader) expectedValue(f *field) string {
	if f == nil {
		return "the path of a TOML file"
	}
	return f.to.describeValid()
}

func (l *loader) byFlag(name string) *field {
	for i := range l.fields {
		if l.fields[i].flag == name {
			return &l.fields[i]
		}
	}
	return nil
}

func isBoolFlag(f *field) bool {
	_, ok := f.to.(boolValue)
	return ok
}

func (l *loader) flagNames() []string {
	names := []string{configFlag, "help", "version", "check-config"}
	for i := range l.fields {
		if l.fields[i].flag != "" {
			names = append(names, l.fields[i].flag)
		}
	}
	return names
}

func (l *loader) applyFlags(set map[string]string) error {
	for i := range l.fields {
		f := &l.fields[i]
		text, ok := set[f.flag]
		if !ok {
			continue
		}
		if err := l.set(f, text, origin{"command line", "--" + f.flag}); err != nil {
			return err
		}
	}
	return nil
}
