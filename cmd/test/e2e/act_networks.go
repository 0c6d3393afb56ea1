package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/cmd/test/e2e/cluster"
	"github.com/mooring-dev/mooring/cmd/test/e2e/node"
)

// breakNetworks delays and partitions each pod to which the profile gives a network of its own.
func (s *stage) breakNetworks(ctx context.Context) error {
	pods := slices.Sorted(maps.Keys(s.Profile.Networks))
	if len(pods) == 0 {
		pods = []string{"orders-1"}
	}

	for _, pod := range pods {
		for _, c := range []networkCase{
			{"slow-sender", "{networkDelay: {delay: 300ms, direction: From}}", requireDelayed},
			{"cut-off", "{networkPartition: {}}", requireUnreachable},
		} {
			if err := s.breakNetwork(ctx, pod, c); err != nil {
				return fmt.Errorf("%s-%s: %w", c.name, pod, err)
			}
		}
	}
	return nil
}

type networkCase struct {
	name, fault string
	// affected returns an error if the fault does not affect a handshake with an address.
	affected func(address string) error
}

func (s *stage) breakNetwork(ctx context.Context, pod string, c networkCase) error {
	p, err1 := s.Pod(ctx, pod)
	addresses, err2 := s.allAddresses(ctx, pod)
	neighbor, err3 := s.serverAddress(ctx, "ledger-0")
	if err := errors.Join(err1, err2, err3); err != nil {
		return err
	}

	name := c.name + "-" + pod
	target := fmt.Sprintf("{policy: %s, pods: [%s]}", p.Labels["app"], pod)
	if err := s.begin(ctx, name, experimentText(name, cluster.Namespace, target, "fault: "+c.fault+"\n  duration: 5m")); err != nil {
		return err
	}

	for _, address := range addresses {
		s.figures.Equal(name+" affects "+address, truth(c.affected(address) == nil), "", 1)
	}

	for _, address := range []string{neighbor, node.Address} {
		if err := undelayed(ctx, address); err != nil {
			return fmt.Errorf("%s is no target: %w", address, err)
		}
	}
	if err := s.abortAndVerify(ctx, name); err != nil {
		return err
	}

	for _, address := range addresses {
		if err := undelayed(ctx, address); err != nil {
			return fmt.Errorf("%s after the abort: %w", address, err)
		}
	}
	return nil
}

// allAddresses returns the address of a pod's server on each interface. The API knows only the first.
func (s *stage) allAddresses(ctx context.Context, pod string) ([]string, error) {
	first, err := s.serverAddress(ctx, pod)
	if err != nil || s.Profile.Networks[pod] != node.MultiHomed {
		return []string{first}, err
	}
	second, err := s.Node.Must(ctx, "cat /var/lib/cni/networks/macvlan/last_reserved_ip.0")
	return []string{first, net.JoinHostPort(second, port(pod))}, err
}

func requireUnreachable(address string) error {
	c, err := net.DialTimeout("tcp", address, 2*time.Second)
	if err != nil {
		return nil
	}
	return errors.Join(errors.New("the server is reachable"), c.Close())
}
