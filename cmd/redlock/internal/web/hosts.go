package web

import (
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// Hosts are the names that a server accepts in the header Host, beside localhost and IP addresses.
type Hosts []string

var hostAndPort = regexp.MustCompile(`^\w[\w-]*(\.[\w-]+)*\.?(:\d+)?$`)

// ParseHosts reads lists of host names that spaces or commas separate. It drops a port, because a proxy may change it. The caller puts
// the name of the setting before an error.
func ParseHosts(lists []string) (hosts Hosts, _ error) {
	isSeparator := func(r rune) bool { return r == ',' || unicode.IsSpace(r) }
	for _, list := range lists {
		for _, name := range strings.FieldsFunc(list, isSeparator) {
			if !hostAndPort.MatchString(name) && !isLocalName(hostOf(name)) {
				// The error quotes the whole list, because a part of a password could not be recognized and hidden.
				return nil, fmt.Errorf("is %q: give whole host names in ASCII, such as redlock.example.com, without a scheme, a path or a *", list)
			}
			hosts = append(hosts, hostOf(name))
		}
	}
	return hosts, nil
}

// Require refuses requests for other hosts, and adds remedy to the refusal. This prevents DNS rebinding: another web site can make its
// domain name point to this machine to read the answers, but cannot change the Host that the browser sends.
func (h Hosts) Require(remedy string, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if host := hostOf(r.Host); !isLocalName(host) && !slices.Contains(h, host) {
			http.Error(w, "use an IP address or localhost, not "+r.Host+remedy, http.StatusMisdirectedRequest)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// RequireLocalName refuses requests whose Host is not an IP address or localhost.
func RequireLocalName(next http.Handler) http.Handler { return Hosts(nil).Require("", next) }

// hostOf returns a host in lower case, without its port or its brackets.
func hostOf(hostport string) string {
	host := hostport
	if h, _, err := net.SplitHostPort(hostport); err == nil {
		host = h
	} else if n := len(host); n > 1 && host[0] == '[' && host[n-1] == ']' {
		host = host[1 : n-1]
	}
	return strings.ToLower(host)
}

func isLocalName(host string) bool {
	_, err := netip.ParseAddr(host)
	return err == nil || host == "localhost"
}
