// Package textfile reads settings as people type and save them.
package textfile

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"unicode/utf16"
)

const maxSize = 1 << 20

var (
	keepsPipes atomic.Bool
	pipesMu    sync.Mutex
	pipes      = make(map[string][]byte) // by path
)

// KeepPipes makes Read remember what a pipe has given. It is for a short-lived process that opens
// the same settings again: a second read would hang, or find nothing.
func KeepPipes() { keepsPipes.Store(true) }

// Read returns the text of a file in UTF-8 or UTF-16, without a byte order mark. Its errors name neither the file nor its content.
func Read(path string) (string, error) {
	b, err := readOrRecall(path)
	if e := (*fs.PathError)(nil); errors.As(err, &e) {
		err = e.Err
	}
	switch {
	case err != nil:
		return "", err
	case len(b) > maxSize:
		return "", errors.New("the file is larger than 1 MiB: is it the right one?")
	case bytes.HasPrefix(b, []byte{0xff, 0xfe}):
		return fromUTF16(b[2:], binary.LittleEndian), nil
	case bytes.HasPrefix(b, []byte{0xfe, 0xff}):
		return fromUTF16(b[2:], binary.BigEndian), nil
	}
	return strings.TrimPrefix(string(b), "\ufeff"), nil
}

func readOrRecall(path string) (b []byte, err error) {
	if info, err := os.Stat(path); !keepsPipes.Load() || err != nil || info.Mode().IsRegular() {
		return readBounded(path)
	}
	pipesMu.Lock()
	defer pipesMu.Unlock()
	if pipes[path] == nil {
		pipes[path], err = readBounded(path)
	}
	return pipes[path], err
}

func readBounded(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, maxSize+1))
}

func fromUTF16(b []byte, order binary.ByteOrder) string {
	units := make([]uint16, len(b)/2)
	for i := range units {
		units[i] = order.Uint16(b[2*i:])
	}
	return string(utf16.Decode(units))
}

// Trim removes what editors, shells and env files leave around a value: a byte order mark, white space, and quotes.
func Trim(s string) string {
	s = strings.TrimSpace(strings.TrimPrefix(s, "\ufeff"))
	if n := len(s); n > 1 && s[0] == s[n-1] && (s[0] == '"' || s[0] == '\'') {
		return s[1 : n-1]
	}
	return s
}

// Variable returns the name of the environment variable for a setting.
func Variable(setting string) string {
	return "REDLOCK_" + strings.ToUpper(strings.ReplaceAll(setting, "-", "_"))
}

var harmless = regexp.MustCompile(`^(?i)(-?\d{1,4}([.,]\d{1,3})? ?(ms|s|secs?|seconds?|m|mins?|minutes?|h|d)?|yes|no|on|off)$`)

// Invalid returns the error for a value that is not of a kind: bool, int or duration. It quotes only what cannot be a password.
func Invalid(setting, value, kind string) error {
	remedy := cmp.Or(map[string]string{
		"bool": "write true or false", "int": "write a whole number", "duration": "write a number with a unit, such as 500ms, 5s or 2m",
	}[kind], "write one text")
	if harmless.MatchString(value) {
		return fmt.Errorf("%s is %q: %s", setting, value, remedy)
	}
	return fmt.Errorf("%s has an invalid value: %s", setting, remedy)
}
