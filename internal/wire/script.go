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
	Acquire  = load("d119c8acd9765d6b63326a7b1f8868a9dd7dc14b", "counter", "acquire")
	Propose  = load("c65f6991a7e0ac2b56b9a073e9b6181c64ff9d65", "counter", "propose")
	Agree    = load("e4ae339a0a23b0fb1abaaea6bc980cabba1fd9c4", "counter", "agree")
	Renew    = load("ebc29e847a6e36efe3210da79ff5b76ab5091cca", "renew")
	Release  = load("6a642e45cf0000336ad9d8fde0a79062cb73e030", "release")
	Metadata = load("7e04d6dbee2ed26b12f585b4a24b0ec7e3dcb4e9", "metadata")
	Request  = load("545bc8767f01bd1853a67665913b4c2387b1f5f4", "request")
	ReadTTL  = load("958749096bd96979f5cbd9b8256e177572467fb2", "ttl")
	Read     = load("d78b793df3b672eb3e7c2ea459944969c67280a6", "read")
	Announce = load("340c6f69a1d63f4f2819ef0c02fcdd70379863f9", "announce")
	Raise    = load("3a5512b2cc2d71a7642dec0e09f2627e74487843", "counter", "raise")
	Probe    = load("2ef492220a5bfd9a1088594e4c2ebf6e9cdfa093", "counter", "probe")
	Store    = load("15661add0349b53ffca99ef757829cb24c790bbb", "store")
	History  = load("acf7c9fee38904b5ec74f9a1741525a4b2444adc", "history", "history_read")
	Uptime   = load("099cdf9db0352183fad52572e4628c34eed44970", "uptime")
)

// Delayed has the variants of scripts for a lease with a lock delay. They take Evidence, and return a Report.
var Delayed = map[*Script]*Script{
	Acquire: load("f194d3d96fd9c8d8cd44a8835fcc1cdae3d6a686", "counter", "history", "history_begin", "state", "usual_acquire", "delay", "acquire", "delay_acquire"),
	Propose: load("1621a7840dc574a3d910978bd5e36a383d3405f7", "counter", "history", "history_begin", "state", "delay", "propose", "delay_acquire"),
	Release: load("c247817f844813651f69a289534f476e36394f28", "counter", "history", "history_end", "state", "usual_release", "delay", "release", "delay_release"),
	Read:    load("333618958e7244a2e9d71fcd1efcb40bfee88d21", "counter", "state", "delay", "read", "delay_read"),
}

//go:embed scripts
var files embed.FS

// load joins files to one script.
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

// BadCounter is the code with which acquire.lua refuses a counter or a fence floor.
const BadCounter = "BADCOUNTER"
