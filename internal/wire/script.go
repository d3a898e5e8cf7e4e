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
	Acquire   = load("7824b7605dedc964017ee2de8c30f9a15e4e2e80", "lib/lease", "lib/counter", "lib/grant", "acquire")
	Propose   = load("6091efcc6999c77bec47a4e73ed5b10c22c3857f", "lib/lease", "lib/counter", "lib/grant", "propose")
	Agree     = load("160eee2b4865c0ead9b5338a951b681530743f68", "lib/lease", "lib/counter", "agree")
	Renew     = load("72ac67b1d9e87bc5799cb24a081054f474a90fb7", "lib/lease", "lib/timer", "renew")
	Release   = load("615d9c29b31977611bdfa962779eebdccefff432", "lib/lease", "release")
	Metadata  = load("cee751ae410f35fca464ed666af7f7f38931a93b", "lib/lease", "metadata")
	Request   = load("e5cfc697520e4d5867f44c1e4094060c56d3eab7", "lib/lease", "request")
	ReadTTL   = load("958749096bd96979f5cbd9b8256e177572467fb2", "ttl")
	Read      = load("892ebfdca579958c84c37dabf55581f41906e4bd", "lib/lease", "read")
	Announce  = load("cfe6da15d1d2ff4d641d39eec0940f816fa8a7ac", "lib/lease", "announce")
	Supersede = load("14c123739cab1994b91ffca2518d6725be9441af", "lib/lease", "lib/counter", "supersede")
	Probe     = load("8746eba50d471496b9e6d4af7780354d60a877c5", "lib/counter", "probe")
	Store     = load("7ed6cc2e0e8b688875696ac9bad1c5372508bcfc", "lib/lease", "store")
	History   = load("0e58abc9a21bffb0e2e05c3d31b1281fcd478084", "lib/lease", "lib/counter", "lib/timer", "lib/node", "lib/history", "history")
	Uptime    = load("099cdf9db0352183fad52572e4628c34eed44970", "uptime")

	RaiseCounter  = load("8b32919889bfc5de980168fa958b62c469affc88", "lib/counter", "raise_counter")
	MissingRights = load("7e69c9b34cdfc4e99e85cba8950417e6e5a7494f", "missing_rights")

	delayedAcquire = load("4e72efec0dda7d0e4007bcb948aaf9407cab93d5", "lib/lease", "lib/counter", "lib/grant", "lib/timer", "lib/node", "lib/delay", "lib/history", "delayed_acquire")
	delayedRelease = load("0f26bd4d79f681511636d1b31f6a82819461b3b2", "lib/lease", "lib/counter", "lib/timer", "lib/node", "lib/delay", "lib/history", "delayed_release")
	delayedRead    = load("2152af121689e8aa96aa19b31197df05e27efed6", "lib/lease", "lib/counter", "lib/timer", "lib/node", "lib/delay", "delayed_read")
)

// Delayed has the variants of scripts for a lease with a lock delay. They take the same arguments and then Evidence, and return a
// Report. That of Acquire also takes the proposal of Propose, as "".
var Delayed = map[*Script]*Script{Acquire: delayedAcquire, Propose: delayedAcquire, Release: delayedRelease, Read: delayedRead}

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
