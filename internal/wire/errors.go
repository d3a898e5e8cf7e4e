package wire

import "strings"

// These are prefixes of error replies that have no code of their own.
const (
	UnknownCommand = "ERR unknown command"
	TooManyClients = "ERR max number of clients"
	// UnauthenticatedLength replaces NOAUTH for a long command, such as one of our scripts.
	UnauthenticatedLength = "ERR Protocol error: unauthenticated"
)

// SettingError is an error that package connect has traced to one of its settings. Other packages add no advice to it.
type SettingError struct {
	Err    error
	Advice string
}

func (e SettingError) Error() string { return e.Err.Error() + " (" + e.Advice + ")" }
func (e SettingError) Unwrap() error { return e.Err }

// IsFromSentinels reports whether go-redis has failed to get the primary's address from any Sentinel. Such an error wraps the Sentinels'
// replies, which must not be mistaken for the primary's reply to a command. go-redis has no type for it.
func IsFromSentinels(err error) bool {
	return err != nil && strings.Contains(err.Error(), "all sentinels specified in configuration are unreachable")
}
