package systemd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"
	value "github.com/godbus/dbus/v5"
)

// ErrUnreachable is wrapped when no connection to systemd can be made.
var ErrUnreachable = errors.New("cannot reach systemd")

// Units updates systemd's record of the slices and scopes of pods. It is safe for concurrent use.
type Units struct {
	// Protect, if set before the first use, wraps each update that makes systemd rewrite a cgroup.
	Protect func(cgroup string, update func() error) error

	root    string
	connect func(context.Context) (manager, error)
}

// NewUnits returns the Units of the host whose root directory is at root. It connects to nothing yet.
func NewUnits(root string) *Units {
	return &Units{root: root, connect: func(ctx context.Context) (manager, error) { return connectBelow(ctx, root) }}
}

// connectBelow prefers the system bus. systemd's private socket is for hosts without one.
func connectBelow(ctx context.Context, root string) (manager, error) {
	c, errBus := dbus.NewConnection(func() (*value.Conn, error) {
		return dial(ctx, filepath.Join(root, "run/dbus/system_bus_socket"), true)
	})
	if errBus == nil {
		return c, nil
	}

	c, err := dbus.NewConnection(func() (*value.Conn, error) {
		return dial(ctx, filepath.Join(root, "run/systemd/private"), false)
	})
	if err != nil {
		return nil, fmt.Errorf("%w: %w; %w", ErrUnreachable, errBus, err)
	}
	return c, nil
}

func dial(ctx context.Context, socket string, bus bool) (*value.Conn, error) {
	c, err := value.Dial("unix:path="+value.EscapeBusAddressValue(socket), value.WithContext(ctx))
	if err != nil {
		return nil, err
	}

	err = c.Auth([]value.Auth{value.AuthExternal(strconv.Itoa(os.Getuid()))})
	if err == nil && bus {
		err = c.Hello()
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("authenticate at %s: %w", socket, err), c.Close())
	}
	return c, nil
}

// Booted reports whether the host may run systemd, with the test of sd_booted(3).
func (u *Units) Booted() bool {
	_, err := os.Stat(filepath.Join(u.root, "run/systemd/system"))
	return !errors.Is(err, fs.ErrNotExist)
}

// with calls do on a new connection, which closes after timeout.
func (u *Units) with(timeout time.Duration, do func(context.Context, manager) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	m, err := u.connect(ctx)
	if err != nil {
		return err
	}
	defer m.Close()
	return do(ctx, m)
}

// Version returns the version of systemd. It proves that systemd answers.
func (u *Units) Version() (version string, err error) {
	err = u.with(requestTimeout, func(_ context.Context, m manager) error {
		version, err = m.GetManagerProperty("Version")
		if err != nil {
			return fmt.Errorf("%w: %w", ErrUnreachable, err)
		}

		return nil
	})
	return strings.Trim(version, `"`), err
}

// Update sets those properties of a slice or scope that differ from the result of desired, like `systemctl
// set-property --runtime`. systemd then rewrites all control files of the unit, so desired must be complete.
//
// desired is called after systemd's properties are read, so a concurrent update by the kubelet is
// preserved. A cgroup that systemd does not manage is skipped.
func (u *Units) Update(name string, desired func() (Resources, error)) error {
	return u.with(requestTimeout, func(ctx context.Context, m manager) error {
		record, err := unitTypeProperties(ctx, m, name)
		if err != nil || record.text("ControlGroup") == "" {
			return err
		}
		r, err := desired()
		if err != nil {
			return err
		}
		changed := r.changedIn(record)
		if len(changed) == 0 {
			return nil
		}

		record, err = u.set(ctx, m, name, record, changed...)
		if err != nil {
			return err
		}

		if left := r.changedIn(record); len(left) > 0 {
			p := left[0]
			return fmt.Errorf("systemd reports %s=%v for %s after it was set to %v", p.Name, record[p.Name], name, p.Value.Value())
		}
		return nil
	})
}

// Set records one numeric property of a slice or scope. systemd then rewrites the unit's control files, as it does
// at a reload. A cgroup that systemd does not manage is skipped.
func (u *Units) Set(name, property string, n uint64) error {
	if typeOf(name) == "" || !u.Booted() {
		return nil
	}
	return u.with(requestTimeout, func(ctx context.Context, m manager) error {
		record, err := unitTypeProperties(ctx, m, name)
		if err != nil || record.text("ControlGroup") == "" || record[property] == n {
			return err
		}
		_, err = u.set(ctx, m, name, record, dbus.Property{Name: property, Value: value.MakeVariant(n)})
		return err
	})
}

// set changes properties and returns the new record. systemd has rewritten the cgroup by the time it sends that.
func (u *Units) set(ctx context.Context, m manager, name string, record unit, changed ...dbus.Property) (unit, error) {
	update := func() (err error) {
		if err := m.SetUnitPropertiesContext(ctx, name, true, changed...); err != nil {
			return fmt.Errorf("set the limits of %s in systemd: %w", name, err)
		}
		record, err = unitTypeProperties(ctx, m, name)
		return err
	}
	var err error
	if u.Protect == nil {
		err = update()
	} else {
		err = u.Protect(record.text("ControlGroup"), update)
	}
	return record, err
}
