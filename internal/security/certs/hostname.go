package certs

// IsValidFor reports whether the current certificate covers the host name.
func (s *Server) IsValidFor(host string) bool {
	return s.used.Load().certificate.Leaf.VerifyHostname(host) == nil
}
