package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/kit/apiserver"
)

// startControlPlane starts an API server with Mooring's CRDs, and writes the controller's certificate to "tls".
func startControlPlane(ctx context.Context, dir, crds string) (*apiserver.Server, error) {
	s, err := apiserver.New(apiserver.Options{
		Dir: dir, EtcdFlags: []string{"--quota-backend-bytes=8589934592"},
		Flags: []string{"--disable-admission-plugins=ServiceAccount"}, // no controller manager creates them
	})
	if err != nil {
		return nil, err
	}
	if err = errors.Join(s.Authority.WriteTLSDir(s.Path("tls"), apiserver.Subject{Name: controllerName}), s.Up(ctx)); err == nil {
		_, err = s.Kubectl(ctx, "apply", "--server-side", "-k", crds)
	}

	if err == nil {
		_, err = s.Kubectl(ctx, "wait", "--for=condition=Established", "--timeout=5m", "crd", "--all")
	}
	if err != nil {
		return nil, errors.Join(err, s.Kill())
	}
	return s, nil
}

// until asks until the answer is no error, and returns the last one where that takes
// longer than limit.
func until(ctx context.Context, limit time.Duration, ask func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var last error
	for {
		err := ask(ctx)
		if err == nil {
			return nil
		}
		if last == nil || ctx.Err() == nil { // not that the last question was cut off
			last = err
		}

		select {
		case <-ctx.Done():
			return fmt.Errorf("not within %v: %w", limit, last)
		case <-time.After(10 * time.Millisecond):
		}
	}
}

// rest lets time pass.
func rest(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(d):
		return nil
	}
}
