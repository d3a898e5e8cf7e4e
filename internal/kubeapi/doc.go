// Package kubeapi keeps a process working through an outage of the API server.
//
// A leader with only a Lease exits in an outage, and its next process has new connections, credentials, caches and back-offs. Our
// leader stays, so this package has to do what the exit did.
//
// A Monitor records the answers to the election's own requests: those for the Lease, and probes. From these answers, the function judge
// decides what the process does, without I/O. The transport of Monitor.Wrap lets the program's failed requests wait until the outage is
// over. Their failures only prompt a check, because they may concern a single resource or webhook.
//
// docs/design/api-server.md has the reasons.
package kubeapi
