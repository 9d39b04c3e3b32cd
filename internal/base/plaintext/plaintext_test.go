package plaintext

import "testing"

func TestDecode(t *testing.T) {
	for saved, want := range map[string][2]string{
		"":                               {"", ""},
		"a\nb":                           {"a\nb", "a\nb\n"},
		"\ufeffa\r\n\ufeffb\r\n\r\n":     {"a\nb\n\n", "a\nb\n"},
		"\xff\xfea\x00\r\x00\n\x00":      {"a\n", "a\n"},
		"\xfe\xff\x00a\x00\r\x00\n\x00b": {"a\nb", "a\nb\n"},
	} {
		if got := [2]string{Decode([]byte(saved)), DecodeLines([]byte(saved))}; got != want {
			t.Errorf("%q: got %q, want %q", saved, got, want)
		}
	}
}

func TestDecodeDoesNotRepairInvalidBytes(t *testing.T) {
	for saved, want := range map[string]string{
		"a\xe9":                        "a\xe9",
		"\ufeff\ufffd\xe9":             "\ufffd\xe9",
		"\xff\xfea\x00\x00\xd8":        "a\xff", // half of a surrogate pair
		"\xfe\xff\x00a\x00":            "a\xff", // half of a unit
		"\xff\xfea\x00\xfd\xff":        "a\ufffd",
		"\xfe\xff\xff\xfd\x00\r\x00\n": "\ufffd\n",
	} {
		if got := Decode([]byte(saved)); got != want {
			t.Errorf("%q: got %q, want %q", saved, got, want)
		}
	}
}
