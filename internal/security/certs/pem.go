package certs

import (
	"crypto"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/lazy"
	"github.com/scribe-ledger/scribe/internal/base/plaintext"
)

// A pemBlock is a PEM block and the number of its first line.
type pemBlock struct {
	*pem.Block
	line int
}

var (
	// joinedBlocks matches the point at which two files were concatenated, if the first had no
	// final newline.
	joinedBlocks = lazy.Regexp(`(-----END [^-]+-----)[\s\x{feff}]*(-----BEGIN )`)
	// strayLine matches the remains of a block's first or last line, or the start of its contents.
	strayLine = lazy.Regexp(`(?i:-----(BEGIN|END))|(BEGIN|END) [A-Z0-9 ]*(CERTIFICATE|KEY)|^MI[A-Za-z0-9+/]{60,}`)
)

// misreadDashes is what the dashes of a block become if UTF-8 is appended to a UTF-16 file.
const misreadDashes = "\u2d2d\u2d2d"

// decodePEM returns all blocks of a file, or a description of the first one that is malformed.
// pem.Decode alone would skip that block. Comments and other text between blocks are ignored.
func decodePEM(data string) (blocks []pemBlock, problem string) {
	var open strings.Builder // the lines of the current block
	first, number := 0, 0    // the line at which that block began, or 0 outside a block; the current line
	malformed := func(line int) string {
		return fmt.Sprintf("has an incomplete or malformed PEM block at line %d; restore or remove that block", line)
	}

	for whole := range strings.Lines(plaintext.Decode([]byte(data))) {
		number++
		// A part in DER or in another text encoding would pass for text between blocks, and be
		// ignored.
		if strings.ContainsRune(whole, 0) || strings.Contains(whole, misreadDashes) {
			return nil, fmt.Sprintf("is not PEM text at line %d; convert DER to PEM, and save all parts of the file as UTF-8", number)
		}
		if first == 0 && strings.HasPrefix(strings.TrimSpace(whole), "#") {
			// A commented-out block would otherwise match strayLine, and count as malformed.
			continue
		}

		for line := range strings.Lines(joinedBlocks().ReplaceAllString(whole, "$1\n$2")) {
			line = strings.TrimSpace(line)
			begins := strings.HasPrefix(line, "-----BEGIN ")
			switch {
			case begins && first != 0:
				// The previous block has lost its last line.
				return nil, malformed(first)
			case begins:
				first = number
			case first == 0 && strayLine().MatchString(line):
				// This block has lost its first line, or that line is mangled.
				return nil, malformed(number)
			case first == 0:
				continue
			}

			open.WriteString(line + "\n")
			if strings.HasPrefix(line, "-----END ") {
				block, _ := pem.Decode([]byte(open.String()))
				if block == nil {
					return nil, malformed(first)
				}
				blocks, first = append(blocks, pemBlock{block, first}), 0
				open.Reset()
			}
		}
	}

	if first != 0 {
		return nil, malformed(first)
	}
	return blocks, ""
}

func (b pemBlock) isPrivateKey() bool { return strings.HasSuffix(b.Type, "PRIVATE KEY") }

// parseCertificates returns the certificates in PEM data. There must be at least one. The data may
// also hold other blocks, except for revocation lists and certificates in other forms, which a user
// would expect to take effect.
func parseCertificates(part Part, name, data string) (out []*x509.Certificate, err error) {
	wrong := func(format string, args ...any) error {
		return &Error{Part: part, File: name, Problem: fmt.Sprintf(format, args...)}
	}
	blocks, problem := decodePEM(data)
	if problem != "" {
		return nil, wrong("%s", problem)
	}
	for _, block := range blocks {
		if !strings.HasSuffix(block.Type, "CERTIFICATE") && !strings.HasSuffix(block.Type, "CRL") {
			continue
		}
		if block.Type != "CERTIFICATE" {
			return nil, wrong("has a block of the unsupported type %.40q at line %d; convert it to a CERTIFICATE, or remove it",
				block.Type, block.line)
		}
		x, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, wrong("holds a certificate that cannot be read, at line %d: %v", block.line, err)
		}
		out = append(out, x)
	}
	if out == nil {
		return nil, wrong("holds no certificate in PEM form; restore the file, or create a certificate with scribe certs")
	}
	return out, nil
}

// privateKey returns the first key in PEM data, or a description of the problem.
func privateKey(data string) (key crypto.Signer, problem string) {
	blocks, problem := decodePEM(data)
	if problem != "" {
		return nil, problem
	}
	for _, block := range blocks {
		if !block.isPrivateKey() {
			continue
		}
		if block.Type == "ENCRYPTED PRIVATE KEY" || block.Headers["DEK-Info"] != "" {
			return nil, "is a password-protected key, which is not supported; store it without a password"
		}
		for _, parse := range []func([]byte) (any, error){x509.ParsePKCS8PrivateKey,
			func(b []byte) (any, error) { return x509.ParseECPrivateKey(b) },
			func(b []byte) (any, error) { return x509.ParsePKCS1PrivateKey(b) }} {
			if found, err := parse(block.Bytes); err == nil {
				if signer, ok := found.(crypto.Signer); ok {
					return signer, ""
				}
			}
		}
		return nil, "holds a private key that cannot be read"
	}
	return nil, "holds no private key in PEM form; use the key that was created with the certificate, or create both with scribe certs"
}

// CheckSystemBundle returns an *Error if crypto/x509 would skip a part of the named file when it
// loads the system's CAs from it.
func CheckSystemBundle(name string) error {
	data, err := readFile(CA, name)
	if err != nil {
		return err
	}
	all, err := parseCertificates(CA, name, data)
	if err != nil {
		return err
	}
	loaded := x509.NewCertPool()
	loaded.AppendCertsFromPEM([]byte(data))
	if !loaded.Equal(poolOf(all)) {
		return &Error{Part: CA, File: name, Problem: "holds certificates that are not loaded; save it as UTF-8 without a " +
			"byte-order mark, and start each certificate on a new line"}
	}
	return nil
}

func poolOf(cas []*x509.Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, ca := range cas {
		pool.AddCert(ca)
	}
	return pool
}
