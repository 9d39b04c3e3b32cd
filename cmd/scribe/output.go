package main

import (
	"encoding/json"
	"fmt"
)

// told prints what a command has done: as JSON, or as a line for people.
func (a *app) told(doc any, format string, args ...any) error {
	if a.json {
		return json.NewEncoder(a.stdout).Encode(doc)
	}
	_, err := fmt.Fprintf(a.stdout, format+"\n", args...)
	return err
}
