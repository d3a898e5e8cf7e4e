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
	Acquire  = load("572c0361c7f0261473c210ebc17a5512ef34bb44", "counter", "acquire")
	Propose  = load("c46ee479d3a92110cce10fa078fbb01d2923d69e", "counter", "propose")
	Agree    = load("a01e8846eced761cb836261b98eaee1bf5e27f2b", "counter", "agree")
	Renew    = load("c246143abf9fdc8d1fae36722d662973ffc86dec", "renew")
	Release  = load("6a642e45cf0000336ad9d8fde0a79062cb73e030", "release")
	Metadata = load("7e04d6dbee2ed26b12f585b4a24b0ec7e3dcb4e9", "metadata")
	Request  = load("c67f8e83033f2620d841b2e8aa0fe3ae986d7871", "request")
	ReadTTL  = load("958749096bd96979f5cbd9b8256e177572467fb2", "ttl")
	Read     = load("d78b793df3b672eb3e7c2ea459944969c67280a6", "read")
	Announce = load("3e901985748432ee2af1a4afd5999c61257e7597", "announce")
	Uptime   = load("099cdf9db0352183fad52572e4628c34eed44970", "uptime")
)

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
