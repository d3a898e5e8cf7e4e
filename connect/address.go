package connect

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/ndyakov/go-redlock/internal/textfile"
)

// These are the URL schemes. A scheme with rediss instead of redis connects with TLS. valkey is an alias of redis.
const (
	schemeServer   = "redis"
	schemeSentinel = "redis-sentinel"
	schemeCluster  = "redis-cluster"
	schemeSocket   = "unix"
)

const (
	redisPort    = "6379"
	sentinelPort = "26379"
)

// address is the parsed address of one node: a server, a Sentinel deployment, or a Cluster.
type address struct {
	// hosts has entries of the form host:port. If socket is set, the only entry is the path of a Unix socket.
	hosts   []string
	socket  bool
	cluster bool
	// master is the name of the primary in a Sentinel deployment.
	master   string
	db       int
	tls      bool
	user     string
	password string
}

var (
	commaBeforeURL = regexp.MustCompile(`,([A-Za-z+-]+://)`)
	plainScheme    = regexp.MustCompile(`^[a-z+-]{1,16}$`)
	hostName       = regexp.MustCompile(`^[\w.-]+$`)
)

// splitAddresses splits a list at spaces and commas. In a URL, commas separate hosts instead, unless another URL follows.
func splitAddresses(list string) (addresses []string) {
	for word := range strings.FieldsSeq(commaBeforeURL.ReplaceAllString(textfile.Trim(list), " $1")) {
		if strings.Contains(word, "://") {
			addresses = append(addresses, strings.TrimSuffix(word, ","))
			continue
		}
		addresses = append(addresses, strings.FieldsFunc(word, func(r rune) bool { return r == ',' })...)
	}
	return addresses
}

// parseAddresses parses a list of addresses. Its errors never quote the list, because a password can end up in any part.
func parseAddresses(list string) (addresses []address, err error) {
	if len(list) > maxListSize {
		return nil, fmt.Errorf("the list has %d bytes: shorten it to at most %d MiB", len(list), maxListSize>>20)
	}
	words := splitAddresses(list)
	if err := checkNodeCount(len(words)); err != nil {
		return nil, err
	}
	for i, word := range words {
		a, err := parseAddress(word)
		if i > 0 && strings.Contains(word, "@") && !strings.Contains(word, "://") && (a.password == "" || strings.Contains(list, "://")) {
			err = errNoURL // The word is probably the end of a password that contains a space.
		}
		if err != nil && len(words) > 1 {
			err = fmt.Errorf("part %d of %d: %w", i+1, len(words), err)
		}
		if err != nil {
			return nil, err
		}
		addresses = append(addresses, a)
	}
	return addresses, nil
}

// HasPassword reports whether one of the addresses in a list contains a password.
func HasPassword(list string) bool {
	addresses, _ := parseAddresses(list)
	return slices.ContainsFunc(addresses, func(a address) bool { return a.password != "" })
}

var errConnectionString = errors.New("an address has settings such as name=value: write host:6379, or rediss://host:6379 for TLS, " +
	"and give the password separately")

// errNoURL does not quote the address, because it may contain a password.
var errNoURL = errors.New("an address is not a valid URL: write redis://host:6379, and percent-encode special characters " +
	"in the user and the password")

// parseAddress reads host, host:port or a URL. Its errors never contain the user or the password.
func parseAddress(s string) (address, error) {
	scheme, rest, isURL := strings.Cut(s, "://")
	if !isURL {
		scheme, rest = schemeServer, s
	}
	var a address
	scheme = strings.NewReplacer("valkey", "redis", "+", "-").Replace(strings.ToLower(scheme))
	authority, tail := rest, ""
	if i := strings.IndexAny(rest, "/?#"); i >= 0 {
		authority, tail = rest[:i], rest[i:]
	}
	if strings.Contains(tail, "@") {
		return a, errNoURL
	}
	if i := strings.LastIndex(authority, "@"); i >= 0 {
		if err := a.setCredentials(authority[:i]); err != nil {
			return a, err
		}
		authority = authority[i+1:]
	}
	if a.socket = scheme == schemeSocket; a.socket {
		path, query, _ := strings.Cut(tail, "?")
		if authority != "" || path == "" || strings.Contains(path, "=") {
			return a, errors.New("an address has no socket path: write unix:///run/redis.sock")
		}
		a.hosts = []string{path}
		return a, a.setTail(scheme, "?"+query)
	}
	if err := a.setScheme(scheme); err != nil {
		return a, err
	}
	port := redisPort
	if scheme = strings.Replace(scheme, "rediss", "redis", 1); scheme == schemeSentinel {
		port = sentinelPort
	}
	if n := strings.Count(authority, ",") + 1; n > maxHosts {
		return a, fmt.Errorf("a URL names %d hosts: give at most %d; the client finds the others", n, maxHosts)
	}
	for host := range strings.SplitSeq(authority, ",") {
		h, err := hostPort(host, port)
		if err != nil {
			return a, err
		}
		a.hosts = append(a.hosts, h)
	}
	if len(a.hosts) > 1 && scheme == schemeServer {
		return a, fmt.Errorf("a URL names %d hosts: give each server an address of its own, or write %s:// or %s://",
			len(a.hosts), schemeCluster, schemeSentinel)
	}
	return a, a.setTail(scheme, tail)
}

func (a *address) setScheme(scheme string) error {
	if after, ok := strings.CutPrefix(scheme, "rediss"); ok {
		a.tls, scheme = true, "redis"+after
	}
	if !slices.Contains([]string{schemeServer, schemeSentinel, schemeCluster}, scheme) {
		if !plainScheme.MatchString(scheme) {
			return errNoURL
		}
		return fmt.Errorf("an address begins with %q: it can begin with redis://, rediss:// (TLS), redis-sentinel://, redis-cluster:// or unix://", scheme+"://")
	}
	a.cluster = scheme == schemeCluster
	return nil
}

func (a *address) setCredentials(userinfo string) (err error) {
	user, password, _ := strings.Cut(userinfo, ":")
	if strings.Contains(user, "=") || strings.Contains(strings.ToLower(password), "password=") {
		return errConnectionString
	}
	if a.user, err = url.PathUnescape(user); err != nil {
		return errNoURL
	}
	if a.password, err = url.PathUnescape(password); err != nil {
		return errNoURL
	}
	return checkPasswordSize("a URL", a.password)
}

// setTail parses the path and the query of a URL: /db?db=number&master_name=name.
func (a *address) setTail(scheme, tail string) error {
	u, err := url.Parse(tail)
	if err != nil || u.Fragment != "" {
		return errNoURL
	}
	query, err := url.ParseQuery(u.RawQuery)
	if err != nil {
		return errNoURL
	}
	databases := query["db"]
	if path := strings.Trim(u.Path, "/"); path != "" {
		databases = append(databases, path)
	}
	for _, db := range databases {
		if a.db, err = strconv.Atoi(db); err != nil || a.db < 0 || a.cluster && a.db > 0 || db != databases[0] {
			return errors.New("the path or ?db= of a URL must be one database number, and a Cluster has only 0")
		}
	}
	a.master = query.Get("master_name")
	delete(query, "master_name")
	delete(query, "db")
	switch {
	case strings.Contains(a.master, "="):
		return errConnectionString
	case scheme == schemeSentinel && a.master == "":
		return errors.New("a Sentinel URL has no master name: end it with ?master_name=NAME")
	case scheme != schemeSentinel && a.master != "" || len(query) > 0:
		return errors.New("a URL has unknown parameters: the valid ones are db, and master_name for redis-sentinel://")
	}
	return nil
}

// hostPort validates s, and returns it as host:port. port is the default.
func hostPort(s, port string) (string, error) {
	if strings.Contains(s, "=") {
		return "", errConnectionString
	}
	if ip := strings.Trim(s, "[]"); net.ParseIP(ip) != nil {
		return net.JoinHostPort(ip, port), nil
	}
	if !strings.Contains(s, ":") {
		s = net.JoinHostPort(s, port)
	}
	host, p, err := net.SplitHostPort(s)
	if n, wrong := strconv.ParseUint(p, 10, 16); err != nil || wrong != nil || n == 0 || !hostName.MatchString(host) && !isIP(host) {
		return "", fmt.Errorf("an address is not host:port, with a port from 1 to 65535")
	}
	return s, nil
}

// String returns the address without user and password.
func (a address) String() string {
	s := strings.Join(a.hosts, ",")
	if a.master != "" {
		s += "/" + a.master
	}
	return s
}

func isIP(host string) bool {
	_, err := netip.ParseAddr(host)
	return err == nil
}
