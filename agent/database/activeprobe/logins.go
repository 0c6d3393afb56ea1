package activeprobe

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// Keys of a secret.
const (
	KeyUsername = "username"
	KeyPassword = "password"
	KeyCA       = "ca.crt"
	// KeyPrevious is tried if the server rejects KeyPassword.
	KeyPrevious = "previous-password"
	// KeyPendingUntil is the time until which the probe repeats a rejected login, because the account is being created.
	KeyPendingUntil = "pending-until"
)

// LoginOf copies the credentials from a secret's data, and then overwrites all values in data.
func LoginOf(data map[string][]byte, tls string) (*Login, error) {
	l := &Login{
		Username: string(data[KeyUsername]),
		Password: slices.Clone(data[KeyPassword]),
		CA:       slices.Clone(data[KeyCA]),
		other:    slices.Clone(data[KeyPrevious]),
	}
	l.pendingUntil, _ = time.Parse(time.RFC3339, string(data[KeyPendingUntil])) // the key is optional
	_, hasUser := data[KeyUsername]
	for _, v := range data {
		clear(v)
	}

	switch {
	case !hasUser:
		return nil, fmt.Errorf("the secret has no key %q", KeyUsername)
	case len(l.Password) == 0:
		return nil, fmt.Errorf("the secret has no key %q or it is empty", KeyPassword)
	case tls == state.TLSVerifyCA && len(l.CA) == 0:
		l.wipe()
		return nil, fmt.Errorf("the secret has no key %q, which TLS requires", KeyCA)
	}
	return l, nil
}

// maxFile is the maximum size of a logins file, in bytes.
const maxFile = 1 << 20

// File provides the credentials of instances outside Kubernetes. The file is reread on every use. It is
// a JSON object with one entry per instance ID. An entry requires either "username" and "password", or
// "socketUser". The optional keys are "ca", "read", "write", "writePeriod", "database", "tls" and "plans".
type File struct{ Path string }

// entry contains the settings of one instance in a File.
type entry struct {
	Username    string         `json:"username"`
	Password    wipeableString `json:"password"`
	SocketUser  string         `json:"socketUser"`
	CA          string         `json:"ca"`
	Read        string         `json:"read"`
	Write       string         `json:"write"`
	WritePeriod string         `json:"writePeriod"`
	Database    string         `json:"database"`
	TLS         string         `json:"tls"`
	Plans       bool           `json:"plans"`
}

// wipe overwrites the password.
func (e *entry) wipe() { clear(e.Password) }

// wipeableString is a JSON string that is stored as bytes, so that it can be overwritten.
type wipeableString []byte

// UnmarshalJSON implements json.Unmarshaler. A string without escapes is copied only into h. Other
// strings leave temporary copies to the garbage collector.
func (h *wipeableString) UnmarshalJSON(b []byte) error {
	if len(b) >= 2 && b[0] == '"' && !bytes.ContainsRune(b, '\\') {
		*h = slices.Clone(b[1 : len(b)-1])
		return nil
	}
	var text string
	if err := json.Unmarshal(b, &text); err != nil {
		return err
	}
	*h = []byte(text)
	return nil
}

// Specs returns the probe settings in the file, by instance ID.
func (f File) Specs() (map[string]state.ProbeSpec, error) {
	all, err := f.read()
	if err != nil {
		return nil, err
	}

	out := map[string]state.ProbeSpec{}
	var errs []error
	for id, e := range all {
		s := state.ProbeSpec{
			Secret:     f.Path,
			SocketUser: e.SocketUser,
			Read:       5 * time.Second,
			Write:      e.Write,
			Database:   e.Database,
			TLS:        e.TLS,
		}
		s.Plans = e.Plans
		if e.SocketUser != "" && e.Username == "" && len(e.Password) == 0 {
			s.Secret = ""
		}

		e.wipe()
		if s.Write == "" {
			s.Write = state.WriteOff
		}
		if s.TLS == "" {
			s.TLS = state.TLSDisable
		}

		var err1, err2 error
		if e.Read != "" {
			s.Read, err1 = time.ParseDuration(e.Read)
		}
		if s.Write == state.WriteReplicated {
			s.WritePeriod = state.MinWritePeriod
		}
		if e.WritePeriod != "" {
			s.WritePeriod, err2 = time.ParseDuration(e.WritePeriod)
		}

		if err := errors.Join(err1, err2, CheckSpec(s)); err != nil {
			errs = append(errs, fmt.Errorf("instance %q: %w", id, err))
			continue
		}
		out[id] = s
	}
	return out, errors.Join(errs...)
}

// Login implements Secrets.
func (f File) Login(_ context.Context, t Target) (*Login, error) {
	all, err := f.read()
	if err != nil {
		return nil, err
	}

	var l *Login
	for id, e := range all {
		if id == cmp.Or(t.LoginID, t.ID) {
			l = &Login{Username: e.Username, Password: slices.Clone(e.Password), CA: []byte(e.CA)}
		}
		e.wipe()
	}

	switch {
	case l == nil:
		return nil, fmt.Errorf("logins file has no entry for instance %q", t.ID)
	case len(l.Password) == 0:
		return nil, fmt.Errorf("logins file has no password for instance %q", t.ID)
	case t.Spec.TLS == state.TLSVerifyCA && len(l.CA) == 0:
		l.wipe()
		return nil, fmt.Errorf("logins file has no ca for instance %q, which TLS requires", t.ID)
	}
	return l, nil
}

// read returns the file's entries, which the caller must wipe. Only the file's owner may have access to
// it.
func (f File) read() (map[string]*entry, error) {
	file, err := os.OpenFile(f.Path, os.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, fmt.Errorf("open logins file: %w", err)
	}
	defer file.Close()
	st, err := file.Stat()
	if err != nil {
		return nil, fmt.Errorf("stat logins file: %w", err)
	}

	if !st.Mode().IsRegular() || st.Mode().Perm()&0o177 != 0 {
		return nil, fmt.Errorf("logins file %s has mode %v: it must be a regular file with mode 0600, so that others cannot read it",
			f.Path, st.Mode())
	}

	data, err := io.ReadAll(io.LimitReader(file, maxFile+1))
	defer clear(data)
	if err != nil {
		return nil, fmt.Errorf("read logins file: %w", err)
	}
	if len(data) > maxFile {
		return nil, fmt.Errorf("logins file is longer than %d bytes", maxFile)
	}
	return parseLogins(data)
}

// parseLogins parses a logins file. Its errors report a location but never a value.
func parseLogins(data []byte) (map[string]*entry, error) {
	all := map[string]*entry{}
	if err := json.Unmarshal(data, &all); err != nil {
		var at *json.SyntaxError
		if errors.As(err, &at) {
			return nil, fmt.Errorf("logins file is not valid JSON: error at byte %d", at.Offset)
		}
		return nil, errors.New("logins file must map each instance to an object with string values, and true or false for plans")
	}

	for id, e := range all {
		if e == nil {
			return nil, fmt.Errorf("logins file has an empty entry for instance %q", id)
		}
	}
	return all, nil
}

// CheckSpec validates probe settings.
func CheckSpec(s state.ProbeSpec) error {
	switch {
	case s.Secret == "" && s.SocketUser == "":
		return errors.New("either a secret or socketUser is required")
	case s.Secret != "" && s.SocketUser != "":
		return errors.New("socketUser cannot be combined with a secret or a password")
	case s.SocketUser != "" && s.TLS != state.TLSDisable:
		return errors.New("socketUser uses the unix socket and cannot be combined with tls")
	case len(s.SocketUser) > 63:
		return errors.New("socketUser is longer than 63 bytes")
	case s.Read < state.MinReadPeriod:
		return fmt.Errorf("read period %v is shorter than %v", s.Read, state.MinReadPeriod)
	case s.Write != state.WriteOff && s.Write != state.WriteReplicated:
		return fmt.Errorf("write %q is neither %q nor %q", s.Write, state.WriteOff, state.WriteReplicated)
	case s.Write == state.WriteReplicated && s.WritePeriod < state.MinWritePeriod:
		return fmt.Errorf("write period %v is shorter than %v", s.WritePeriod, state.MinWritePeriod)
	case s.TLS != state.TLSDisable && s.TLS != state.TLSVerifyCA:
		return fmt.Errorf("tls %q is neither %q nor %q", s.TLS, state.TLSDisable, state.TLSVerifyCA)
	case len(s.Database) > 63:
		return errors.New("the database name is longer than 63 bytes")
	}
	return nil
}
