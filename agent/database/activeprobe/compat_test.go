package activeprobe

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
)

func TestCompatRefusedLogins(t *testing.T) {
	const name = "refused-logins.json"
	login := &Login{Username: "probe", Password: []byte("wrong")}
	contract.Fixture(t, name, func(t *testing.T, dir string) {
		r := newRefusals()
		r.key = [32]byte{1, 2, 3}
		r.save = func(data []byte) { contract.Write(t, dir, name, data) }
		r.by["db/orders-0"] = refusal{Secret: r.fingerprint(login), Count: maxRefusals, At: contract.Time}
		r.by["db/orders-1"] = *contract.Filled[refusal]()
		r.persist()
	}, func(t *testing.T, dir string) {
		stored := contract.Read(t, dir, name)
		r := newRefusals()
		require.NoError(t, r.restore(stored))
		contract.Whole(t, stored, storedRefusals{Key: r.key[:], Refused: r.by})
		_, stopped := r.retryDelay("db/orders-0", r.fingerprint(login))
		require.True(t, stopped, "an upgrade must not retry a rejected password")
	})
}

func TestCompatServerExits(t *testing.T) {
	const name = "refused-logins-exits.json"
	contract.Fixture(t, name, func(t *testing.T, dir string) {
		r := newRefusals()
		r.key = [32]byte{1, 2, 3}
		r.save = func(data []byte) { contract.Write(t, dir, name, data) }
		r.saveExit("db/orders-0", serverExit{Spec: spec(), At: contract.Time, Confirmed: true})
	}, func(t *testing.T, dir string) {
		r := newRefusals()
		require.NoError(t, r.restore(contract.Read(t, dir, name)))
		e, ok := r.exitOf(Target{ID: "db/orders-0", Spec: spec()})
		require.True(t, ok && e.Confirmed, "an upgrade must not repeat a login that ends the server")
	})
}
