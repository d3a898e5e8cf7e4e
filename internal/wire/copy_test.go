package wire

import (
	"testing"
	"testing/synctest"
)

func TestCopiesOfTermsThatAnotherStoreHasDecided(t *testing.T) {
	const delayed = vacant + " timer=N::delay_empty/K+4s"
	for _, s := range []scenario{
		{name: "a copy has the epoch of its term", before: "counter=3 record=closed:3:10000:e1", call: "copy B", after: begun, reply: "10"},
		{name: "a copy lowers no counter", before: "counter=20 record=closed:20:10000:e1", call: "copy B",
			after: "lease=B:10:/10s counter=20 record=open:20:10000:e1 timer=B/K+9.999s", reply: "10"},
		{name: "a copy waits for no delay", before: delayed, call: "copy B", after: begun, reply: "10, delay 4s"},
		{name: "its release may leave the timer", before: begun, call: "release B", caller: Evidence{Request: Request{KeepsTimer: true}},
			after: "counter=10 record=open:10:10000:e1 timer=B/K+9.999s", reply: "1, delay 9.999s"},
		{name: "nor for one in the lease", before: "lease=N::delay_counter/4s counter=9", call: "copy B", noRights: true,
			after: "lease=B:10:/10s counter=10", reply: "10, delay 4s"},
		{name: "a holder refuses a copy", before: leading + " timer=A/K+4s", call: "copy B", reply: "4000"},
		{name: "a copy can be repeated", before: begun, call: "copy B", reply: "10"},
		{name: "a proof keeps counter and ranks", before: vacant + ":ranks:5 timer=A/K+0s", call: "prove B",
			after: "lease=B:0:/10s " + vacant + ":ranks:5 timer=A/K+0s", reply: "0"},
		{name: "a proof keeps a reservation", before: free + " timer=for:b/3s", call: "prove B",
			after: "lease=B:0:/10s " + free + " timer=for:b/3s", reply: "0"},
		{name: "a delay refuses a proof", before: delayed, call: "prove B", reply: "4000, delay 4s"},
		{name: "a copy is renewed", before: leading + " timer=A/K+4s", call: "renew-copy A", after: renewed + " timer=A/K+10s", reply: "1"},
		{name: "only by its holder", before: leading + " timer=A/K+4s", call: "renew-copy B", reply: "0"},
		{name: "its renewal moves a delay", before: leading + " timer=N::delay_server/K+4s", call: "renew-copy A",
			after: renewed + " timer=N::delay_server/K+10s", reply: "1"},
		{name: "its renewal restores the counter", before: "lease=A:9:/4s", call: "renew-copy A", noRights: true,
			after: "lease=A:9:/10s counter=9", reply: "1"},
		{name: "a follower names its Lease", before: free, call: "read", caller: Evidence{Request: Request{LeaseName: "x", Rank: 5, HasRank: true}},
			after: free + ":ranks:5:lease:x", reply: "[ -2]"},
		{name: "a term of Redis alone removes that name", before: free + ":lease:x", call: "acquire B", after: begun, reply: "10"},
	} {
		t.Run(s.name, func(t *testing.T) { synctest.Test(t, s.run) })
	}
}
