package connect

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/ndyakov/go-redlock/internal/testkit/redistest"
)

func TestMain(m *testing.M) {
	redistest.DisableDNS()
	goleak.VerifyTestMain(m, goleak.IgnoreAnyFunction("github.com/redis/go-redis/v9/internal/pool.(*ConnPool).tryDial")) // ends within a second
}

func TestParseAddressReadsEveryForm(t *testing.T) {
	for s, want := range map[string]address{
		"redis-a":                      {hosts: []string{"redis-a:6379"}},
		"10.0.0.1:7000":                {hosts: []string{"10.0.0.1:7000"}},
		"::1":                          {hosts: []string{"[::1]:6379"}},
		"[::1]:7000":                   {hosts: []string{"[::1]:7000"}},
		"REDIS://a?db=1":               {hosts: []string{"a:6379"}, db: 1},
		"valkeys://a":                  {hosts: []string{"a:6379"}, tls: true},
		"unix:///run/r.sock?db=2":      {hosts: []string{"/run/r.sock"}, socket: true, db: 2},
		"redis://a/3":                  {hosts: []string{"a:6379"}, db: 3},
		"rediss://ann:p%40%2Fs@a:7000": {hosts: []string{"a:7000"}, tls: true, user: "ann", password: "p@/s"},
		"redis://:secret@a":            {hosts: []string{"a:6379"}, password: "secret"},
		"redis-cluster://a,b:7001":     {hosts: []string{"a:6379", "b:7001"}, cluster: true},
		"rediss-sentinel://a,b:7/2?master_name=main": {
			hosts: []string{"a:26379", "b:7"}, db: 2, tls: true, master: "main",
		},
	} {
		if got, err := parseAddress(s); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v, %v; want %+v", s, got, err, want)
		}
	}
}

func TestParseAddressRefusesWhatItCannotMean(t *testing.T) {
	for s, why := range map[string]string{
		"":                          "host:port",
		"a:b":                       "65535",
		"a:0":                       "65535",
		"a:70000":                   "65535",
		"http://a":                  `"http://"`,
		"redis://a,b":               "names 2 hosts",
		"redis://a/x":               "database number",
		"redis-cluster://a/1":       "database number",
		"redis://a?dbs=1":           "parameters",
		"redis://a/2?db=1":          "one database number",
		"password=x":                "give the password separately",
		"redis-sentinel://a":        "?master_name=NAME",
		"redis://a?master_name=b":   "parameters",
		"redis://ann:%zz@a":         "percent-encode",
		"redis://ann:secret@a#frag": "percent-encode",
	} {
		if _, err := parseAddress(s); err == nil || !strings.Contains(err.Error(), why) {
			t.Errorf("%s: %v; want an error with %q", s, err, why)
		}
	}
}

// TestErrorsOfAddressesContainNoPassword tries passwords that were not percent-encoded, and so end up in any part of the URL.
func TestErrorsOfAddressesContainNoPassword(t *testing.T) {
	const a, b = "tulip", "4711"
	for _, special := range []string{"", "/", "?", "#", "@", ":", "%", ",", " ", "[", "&", "=", "//", "%zz", "/?", "@/", "#@"} {
		for _, scheme := range []string{"redis", "rediss", "redis-sentinel", "redis-cluster", "http", ""} {
			for _, password := range []string{a + special + b, b + special + a} {
				for _, tail := range []string{"", ":x", "/x", "?master_name=", ",,"} {
					got, err := parseAddress(scheme + "://ann:" + password + "@host" + tail)
					if text := got.String(); err == nil && (strings.Contains(text, a) || strings.Contains(text, b)) {
						t.Errorf("%s %q: the name is %q", scheme, password, text)
					}
					if err != nil && (strings.Contains(err.Error(), a) || strings.Contains(err.Error(), b)) {
						t.Errorf("%s %q: %v", scheme, password, err)
					}
				}
			}
		}
	}
}

func TestSplitAddresses(t *testing.T) {
	for list, want := range map[string][]string{
		"":                                   nil,
		"a":                                  {"a"},
		"'redis://a,redis://b, redis://c'\n": {"redis://a", "redis://b", "redis://c"},
		"a:1,b:2, c:3":                       {"a:1", "b:2", "c:3"},
		"redis-cluster://a,b redis-c":        {"redis-cluster://a,b", "redis-c"},
	} {
		if got := splitAddresses(list); !reflect.DeepEqual(got, want) {
			t.Errorf("%q: %q", list, got)
		}
	}
}

func FuzzAddressesShowNoPassword(f *testing.F) {
	for _, s := range []string{"", " ", ",", "/", "@", "?x=", "#", "%", ":1 a ", "://"} {
		f.Add(s, "")
		f.Add("1", s)
	}
	f.Fuzz(func(t *testing.T, before, after string) {
		const mark = "tulip4711"
		password := before + mark + after
		for _, form := range []string{
			"redis://ann:%s@host", "host:6379,password=%s,ssl=False", "redis://host?password=%s", "redis://host/0,password=%s",
			"redis-sentinel://host?master_name=m,password=%s", "unix://:%s@/run/redis.sock", "Host=host;Password=%s",
		} {
			addresses, err := parseAddresses(fmt.Sprintf(form, password))
			if strings.Contains(password, "://") && err == nil {
				continue // it is a list of valid URLs
			}
			if shown := fmt.Sprint(addresses, err); strings.Contains(shown, mark) {
				t.Errorf("%s with %q shows %s", form, password, shown)
			}
		}
	})
}
