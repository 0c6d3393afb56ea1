package rig

import (
	"context"
	"errors"
	"regexp"
	"time"
)

var uiAddress = regexp.MustCompile(`Open (http://127\.0\.0\.1:\S+/)\n`)

// UIAddress waits for the address that kubectl mooring ui prints.
func (p *Process) UIAddress(ctx context.Context) (address string, err error) {
	err = p.Await(ctx, 5*time.Minute, "the web UI", func(context.Context) error {
		out, err := p.Output()
		if found := uiAddress.FindStringSubmatch(out); found != nil {
			address = found[1]
			return nil
		}
		return errors.Join(err, errors.New("it has printed no address"))
	})
	return address, err
}
