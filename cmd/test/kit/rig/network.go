package rig

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"sync"
)

var usedPorts sync.Map

// FreePort returns an unused TCP port below the kernel's ephemeral range, and never the same one twice.
func FreePort() (port int, err error) {
	for range 20 {
		for used := true; used; _, used = usedPorts.LoadOrStore(port, nil) {
			port = 20000 + rand.IntN(12000)
		}
		var l net.Listener

		l, err = net.Listen("tcp4", fmt.Sprint("127.0.0.1:", port))
		if err == nil {
			return port, l.Close()
		}
	}
	return 0, fmt.Errorf("find a free port: %w", err)
}

// direct ignores the machine's proxy, which cannot reach a test's network. It accepts any certificate.
var direct = &http.Client{Transport: &http.Transport{
	DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
}}

// Get returns the body of a successful HTTP response.
func Get(ctx context.Context, url string, accept ...string) (string, error) {
	return get(ctx, url, http.Header{"Accept": accept})
}

// GetWithToken is Get with a bearer token.
func GetWithToken(ctx context.Context, url, token string) (string, error) {
	return get(ctx, url, http.Header{"Authorization": {"Bearer " + token}})
}

func get(ctx context.Context, url string, header http.Header) (string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", err
	}

	request.Header = header
	response, err := direct.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("get %s: %s: %s", url, response.Status, body)
	}
	return string(body), err
}
