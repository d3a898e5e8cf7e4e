package wire

import "embed"

// Script is a Lua script and its SHA-1 digest, by which servers know it.
type Script struct {
	Text   string
	Digest Arg
}

// Arg is an argument of a command, as go-redis takes it. Keeping a string in this form saves an allocation per command.
type Arg = any

// Reply is the reply to a command, as go-redis returns it: nil, an int64, a string or a []Reply.
type Reply = any

// The digests are constants because a program in strict FIPS mode (GODEBUG=fips140=only) must not compute SHA-1. A test
// compares them with the texts.
var (
	Acquire        = load("ae5f8d3e6cffe91f7b1d17f8da01b2cc8c3fa56d", "lib/lease", "lib/counter", "lib/grant", "acquire")
	Propose        = load("a377a3d1d9ceeb6ad427256dd95fb6da4c25c361", "lib/lease", "lib/counter", "lib/grant", "propose")
	Agree          = load("6852050cd361aeb5460dee7704a228b7373dbc28", "lib/lease", "lib/counter", "agree")
	Renew          = load("5de95c23233fbd4611b825a6b0e4eeca2515d7fb", "lib/lease", "lib/timer", "renew")
	Release        = load("615d9c29b31977611bdfa962779eebdccefff432", "lib/lease", "release")
	Metadata       = load("cee751ae410f35fca464ed666af7f7f38931a93b", "lib/lease", "metadata")
	RequestRelease = load("e5cfc697520e4d5867f44c1e4094060c56d3eab7", "lib/lease", "request")
	ReadTTL        = load("958749096bd96979f5cbd9b8256e177572467fb2", "ttl")
	Read           = load("892ebfdca579958c84c37dabf55581f41906e4bd", "lib/lease", "read")
	Announce       = load("cfe6da15d1d2ff4d641d39eec0940f816fa8a7ac", "lib/lease", "announce")
	Supersede      = load("78e3306a88a4ca30a035a3d48597d1829e6a1984", "lib/lease", "lib/counter", "supersede")
	Probe          = load("66fea77b90c752b4eba755ff6b0e66659b29a823", "lib/counter", "probe")
	Store          = load("1003407d232472fc495c6d3d07ee06d4015fb46d", "lib/lease", "store")
	History        = load("286e4666c8d3ab9f6f1d01f63760a393baa9e3ba", "lib/lease", "lib/counter", "lib/timer", "lib/node", "lib/history", "history")
	Uptime         = load("931e6b15f5342023550590ad340c9d8c289d9fbe", "uptime")

	RaiseCounter  = load("b7317554b04395bb06b4f22530fc66b3cc3419b6", "lib/counter", "raise_counter")
	MissingRights = load("7e69c9b34cdfc4e99e85cba8950417e6e5a7494f", "missing_rights")

	delayedAcquire = load("7a4f3707fcacffa1eb27875c3affe4b748274d55", "lib/lease", "lib/counter", "lib/grant", "lib/timer", "lib/node", "lib/delay", "lib/rank", "lib/history", "delayed_acquire")
	CopyTerm       = load("3db1d50b4869a7d1046765f1aeb0cb1cb6f43de0", "lib/lease", "lib/counter", "lib/grant", "lib/timer", "lib/node", "lib/delay", "lib/rank", "lib/history", "copy")
	RenewCopy      = load("141fa46037a4e5599ace787f1ae3d97bd0ae7403", "lib/lease", "lib/counter", "lib/timer", "lib/node", "lib/delay", "renew_copy")
	delayedRelease = load("6c45937d9b8175d38e6890d966761baf2507b342", "lib/lease", "lib/counter", "lib/timer", "lib/node", "lib/delay", "lib/rank", "lib/history", "delayed_release")
	Notice         = load("bf5fa5ed881bb23974b6cb995a38c6199c68d3bd", "lib/lease", "lib/counter", "lib/timer", "lib/node", "lib/delay", "lib/rank", "lib/history", "notice")
	delayedRead    = load("6000cf6bc0bb087e1464852a5ef0cad0eadf9cec", "lib/lease", "lib/counter", "lib/timer", "lib/node", "lib/delay", "lib/rank", "delayed_read")
)

// Delayed has the variants of scripts for a lease with a lock delay. They take the same arguments and then Evidence, and return a
// Report. That of Acquire also takes the proposal of Propose, as "". CopyTerm, RenewCopy and Notice have no other variant.
var Delayed = map[*Script]*Script{
	Acquire: delayedAcquire, Propose: delayedAcquire, Release: delayedRelease, Read: delayedRead,
	CopyTerm: CopyTerm, RenewCopy: RenewCopy, Notice: Notice,
}

// ofHolders has the digests of the scripts that take a lease, or that only its holder calls.
var ofHolders = digestsOf(
	Acquire, Propose, Agree, delayedAcquire, CopyTerm, Renew, RenewCopy, Metadata, Store, Release, delayedRelease,
)

func digestsOf(scripts ...*Script) map[string]bool {
	digests := make(map[string]bool)
	for _, s := range scripts {
		digests[s.Digest.(string)] = true
	}
	return digests
}

// IsOfHolder reports whether a command of a Manager takes a lease, or is sent by the holder of one.
func IsOfHolder(command []Arg) bool {
	if len(command) < 2 {
		return false
	}
	digest, _ := command[1].(string)
	return command[0] == "SET" || command[0] == "EVALSHA" && ofHolders[digest]
}

//go:embed scripts
var files embed.FS

// load joins files to one script: those of the library that an operation needs, and then the operation.
func load(digest string, names ...string) *Script {
	s := &Script{Digest: digest}
	for _, name := range names {
		text, err := files.ReadFile("scripts/" + name + ".lua")
		if err != nil {
			panic(err)
		}
		s.Text += string(text)
	}
	return s
}

// BadCounter is the code with which a script refuses a counter or a fence floor.
const BadCounter = "BADCOUNTER"
