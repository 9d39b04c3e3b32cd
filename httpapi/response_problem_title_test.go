package httpapi

import (
	"os"
	"regexp"
	"testing"
)

func TestEveryCodeHasItsOwnTitle(t *testing.T) {
	source, err := os.ReadFile("response_problem.go")
	if err != nil {
		t.Fatal(err)
	}
	codes := map[string]string{}
	for _, m := range regexp.MustCompile(`(?m)^\tcode\w+ += "(\w+)"`).FindAllSubmatch(source, -1) {
		p := problem{code: string(m[1])}
		if other, ok := codes[p.title()]; ok {
			t.Errorf("%s and %s have the title %q", other, p.code, p.title())
		}
		codes[p.title()] = p.code
	}
	if len(codes) == 0 {
		t.Error("response_problem.go declares no codes")
	}
}
