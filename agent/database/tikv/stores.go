// Package tikv reads the health of a TiDB cluster's TiKV stores, from PD or through a TiDB server. It runs only
// when the controller is about to disrupt a store, on a connection of its own.
package tikv

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/database/reply"
)

// timeout is less than the controller waits.
const timeout = 2500 * time.Millisecond

// Read asks an instance of PD or TiDB. The reply has the reason if that fails.
func Read(ctx context.Context, d activeprobe.LoginDialer, in *state.Instance) *agentpb.Stores {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	s, read, err := connect(ctx, d, in)
	if err != nil {
		return &agentpb.Stores{Error: err.Error()}
	}
	defer s.Close()
	defer context.AfterFunc(ctx, func() { _ = s.Abort() })() // the request in flight reports the failure
	all, err := read(s)
	if err != nil {
		return &agentpb.Stores{Error: err.Error()}
	}
	return summarize(all)
}

func connect(
	ctx context.Context, d activeprobe.LoginDialer, in *state.Instance,
) (_ *activeprobe.Session, read func(reply.Querier) ([]store, error), _ error) {
	if in.Engine == state.PD {
		s, err := activeprobe.OpenStatus(ctx, d.ProcRoot, activeprobe.Target{Engine: in.Engine, PID: in.MainPID, Ports: in.Ports})
		return s, fromPD, err
	}
	if in.Engine != state.TiDB {
		return nil, nil, fmt.Errorf("%s has no stores", in.Engine)
	}
	s, _, err := d.Open(ctx, in, "")
	return s, fromTiDB, err
}

// store has the names of PD's API (pkg/response/store.go in PD).
type store struct {
	Meta struct {
		ID      uint64  `json:"id"`
		Address string  `json:"address"`
		State   string  `json:"state_name"`
		Labels  []label `json:"labels"`
	} `json:"store"`
	Status struct {
		// LatePeers counts the store's copies of regions that are pending or down.
		LatePeers int `json:"pending_peer_count"`
	} `json:"status"`
}

type label struct{ Key, Value string }

var errMalformed = errors.New("the list of stores is malformed")

func fromPD(s reply.Querier) ([]store, error) {
	var listed struct{ Stores []store }
	if err := get(s, "/pd/api/v1/stores", &listed); err != nil {
		return nil, err
	}

	// The list of stores has pending_peer_count only from PD 8.2.
	for _, check := range []string{"down-peer", "pending-peer"} {
		var late struct{ Regions []region }
		if err := get(s, "/pd/api/v1/regions/check/"+check, &late); err != nil {
			// The reply is too long if thousands of regions have such a peer.
			return append(listed.Stores, unlistedRegions()), nil
		}

		for _, r := range late.Regions {
			for _, down := range r.Down {
				addLatePeers(listed.Stores, down.Peer.Store, 1)
			}
			for _, pending := range r.Pending {
				addLatePeers(listed.Stores, pending.Store, 1)
			}
		}
	}
	return listed.Stores, nil
}

type region struct {
	Down    []struct{ Peer peer } `json:"down_peers"`
	Pending []peer                `json:"pending_peers"`
}

type peer struct {
	Store uint64 `json:"store_id"`
}

// unlistedRegions stands for the stores of regions that may have down or pending peers.
func unlistedRegions() (s store) {
	s.Meta.State = stateUp
	s.Status.LatePeers = 1
	return s
}

func get(s reply.Querier, path string, into any) error {
	type httpResponse struct {
		Status int
		Body   string
	}
	response, err := reply.QueryRow[httpResponse](s, http.MethodGet, path, "")
	switch {
	case err != nil:
		return fmt.Errorf("PD does not answer plain HTTP: %w", err)
	case response.Status != http.StatusOK:
		return fmt.Errorf("PD answers with status %d", response.Status)
	case json.Unmarshal([]byte(response.Body), into) != nil:
		return errMalformed
	}
	return nil
}

const (
	tidbStores = `/* mooring */ SELECT STORE_ID, ADDRESS, STORE_STATE_NAME, LABEL FROM information_schema.TIKV_STORE_STATUS`
	tidbPeers  = `/* mooring */ SELECT STORE_ID, COUNT(*) FROM information_schema.TIKV_REGION_PEERS
WHERE STATUS <> 'NORMAL' GROUP BY STORE_ID`
)

func fromTiDB(s reply.Querier) ([]store, error) {
	type storeRow struct {
		ID      uint64
		Address string
		State   string
		Labels  []label
	}
	rows, err := reply.Query[storeRow](s, tidbStores)
	if err != nil {
		return nil, fmt.Errorf("read tikv_store_status: %w", err)
	}

	all := make([]store, len(rows))
	for i, row := range rows {
		meta := &all[i].Meta
		meta.ID = row.ID
		meta.Address = row.Address
		meta.State = row.State
		meta.Labels = row.Labels
	}

	type peersRow struct {
		Store uint64
		Count int
	}
	late, err := reply.Query[peersRow](s, tidbPeers)
	if err != nil {
		return nil, fmt.Errorf("read tikv_region_peers: %w", err)
	}
	for _, peers := range late {
		addLatePeers(all, peers.Store, peers.Count)
	}
	return all, nil
}

func addLatePeers(all []store, id uint64, n int) {
	if i := slices.IndexFunc(all, func(s store) bool { return s.Meta.ID == id }); i >= 0 {
		all[i].Status.LatePeers += n
	}
}

const (
	stateUp        = "Up"
	stateTombstone = "Tombstone"
)

var validAddress = regexp.MustCompile(`^[-\w.:\[\]]{1,260}$`)

// summarize lists the TiKV stores that lack data. TiFlash has only learners, which do not vote.
func summarize(all []store) *agentpb.Stores {
	isTiFlash := func(l label) bool { return l.Key == "engine" && l.Value != "tikv" }
	all = slices.DeleteFunc(all, func(s store) bool {
		return s.Meta.State == stateTombstone || slices.ContainsFunc(s.Meta.Labels, isTiFlash)
	})
	if len(all) == 0 {
		return &agentpb.Stores{Error: "no TiKV store is listed"}
	}

	out := &agentpb.Stores{}
	for _, s := range all {
		if s.Meta.State != stateUp || s.Status.LatePeers > 0 {
			// The server is not trusted.
			address := validAddress.FindString(s.Meta.Address)
			out.Unhealthy = append(out.Unhealthy, &agentpb.Store{Address: address, Up: s.Meta.State == stateUp})
		}
	}
	return out
}
