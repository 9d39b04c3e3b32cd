// Package release declares the project's version, and derives the version of a build from it.
//
// The SDKs and the Helm chart repeat [Number] in their own files. TestVersionsAgree in
// internal/test/repo lists those files, and fails if one of them differs.
package release
