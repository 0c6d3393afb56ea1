package cri

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"path"
	"strings"

	specs "github.com/opencontainers/runtime-spec/specs-go"
)

// dockerClient reaches Docker through cri-dockerd or dockershim, and uses the Docker Engine API for what they lack.
type dockerClient struct {
	shim client
	// dockershim is true for the shim that is part of the kubelet before 1.24.
	dockershim bool
	// socket is the path of the Engine API.
	socket string
}

// dockerResources is the part of Docker's HostConfig that the agent uses. An update keeps what is omitted.
type dockerResources struct {
	Quota      int64  `json:"CpuQuota,omitempty"`
	Period     int64  `json:"CpuPeriod,omitempty"`
	Shares     int64  `json:"CpuShares,omitempty"`
	CPUs       string `json:"CpusetCpus,omitempty"`
	Mems       string `json:"CpusetMems,omitempty"`
	Memory     int64  `json:"Memory,omitempty"`
	MemorySwap int64  `json:"MemorySwap,omitempty"`
}

// update avoids the shims that do not pass on the limit of memory and swap together: dockershim and early versions of
// cri-dockerd. Docker rejects any growth through them. No shim can keep an allowance of swap.
func (d dockerClient) update(ctx context.Context, id string, p Place, l Limits) error {
	if !d.dockershim && l.MemorySwapBytes == 0 {
		if err := d.shim.update(ctx, id, p, l); err == nil || !strings.Contains(err.Error(), "memoryswap") {
			return err
		}
	}

	body, err := json.Marshal(dockerResources{
		Quota: l.CPUQuotaMicros, Period: l.CPUPeriodMicros, Shares: l.CPUShares, CPUs: p.CPUs, Mems: p.Mems,
		Memory: l.MemoryBytes, MemorySwap: cmp.Or(l.MemorySwapBytes, l.MemoryBytes),
	})
	if err != nil {
		return err
	}
	return d.call(ctx, http.MethodPost, "/containers/"+url.PathEscape(id)+"/update", body, &struct{}{})
}

// spec inspects the container, because the shims report no OCI spec. It skips the environment, which holds secrets.
func (d dockerClient) spec(ctx context.Context, id string) (*Spec, error) {
	var container struct {
		HostConfig dockerResources
		Mounts     []struct {
			Source, Destination string
			RW                  bool
		}
	}
	if err := d.call(ctx, http.MethodGet, "/containers/"+url.PathEscape(id)+"/json", nil, &container); err != nil {
		return nil, fmt.Errorf("inspect container %.12s: %w", id, err)
	}

	s := &Spec{}
	r := container.HostConfig
	s.setCPU(&specs.LinuxCPU{Quota: &r.Quota, Period: new(uint64(r.Period)), Cpus: r.CPUs, Mems: r.Mems})
	s.setMemory(&specs.LinuxMemory{Limit: &r.Memory, Swap: &r.MemorySwap})
	for _, m := range container.Mounts {
		s.Mounts = append(s.Mounts, Mount{Source: m.Source, Destination: path.Join("/", m.Destination), ReadOnly: !m.RW})
	}
	return s, nil
}

// call names no API version, because no version is accepted by both old and new releases of Docker.
func (d dockerClient) call(ctx context.Context, method, route string, body []byte, reply any) error {
	request, err := http.NewRequestWithContext(ctx, method, "http://docker"+route, bytes.NewReader(body))
	if err != nil {
		return err
	}

	request.Header.Set("Content-Type", "application/json")
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", d.socket)
	}
	response, err := (&http.Transport{DialContext: dial, DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return fmt.Errorf("call Docker: %w", err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		message, _ := io.ReadAll(io.LimitReader(response.Body, 1024))
		return fmt.Errorf("call Docker: %s: %s", response.Status, bytes.TrimSpace(message))
	}
	return json.NewDecoder(response.Body).Decode(reply)
}
