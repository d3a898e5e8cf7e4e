// Package kubeapi keeps a process working through an outage of the API server. Package apiwait is its public face.
//
// A leader with only a Lease exits in an outage, and its next process has new connections, credentials, caches and back-offs. Our
// processes stay, so this package has to do what the exit did.
//
// A Monitor sees the round trips of a program's clients. Its rule is that a failed request waits until the server has served a later
// one. The Monitor makes sure that there are later ones: it repeats a waiting read, or sends a probe. The type history decides, without
// I/O. A Monitor needs no election. An Election adds what only a candidate can do: it offers its Lease as a probe, and ends a term.
//
// docs/design/api-server.md has the reasons.
package kubeapi
