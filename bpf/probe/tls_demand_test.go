package probe

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"golang.org/x/sys/unix"
)

func TestUprobesFollowTheConnectionsThatNeedThem(t *testing.T) {
	type step struct {
		after    time.Duration
		requests uint32
		open     int32
		want     bool
	}
	for name, steps := range map[string][]step{
		"no such connection":        {{0, 0, 0, false}, {time.Hour, 0, 0, false}},
		"scans do not add up":       {{0, 5, 0, false}, {time.Hour, 5, 0, false}, {time.Hour, 10, 0, false}},
		"a slow client does":        {{0, 5, 1, false}, {time.Hour, 5, 1, false}, {time.Hour, 10, 1, true}},
		"a client that leaves":      {{0, 100, 0, true}, {time.Second, 100, 0, true}, {uprobesLinger, 100, 0, false}},
		"an idle pool":              {{0, 100, 3, true}, {time.Hour, 100, 3, true}, {uprobesLinger, 100, 0, false}},
		"a monitor that reconnects": {{0, 8, 0, true}, {uprobesLinger, 9, 0, true}, {uprobesLinger, 10, 0, true}},
		"a client that returns":     {{0, 100, 0, true}, {time.Hour, 100, 0, false}, {0, 101, 1, false}, {0, 108, 1, true}},
	} {
		var need uprobeNeed
		now := time.Now()
		for i, s := range steps {
			now = now.Add(s.after)
			need = need.after(&queryCoreUprobeDemand{Requests: s.requests, Open: s.open}, now)
			assert.Equal(t, s.want, need.wanted, "%s, step %d", name, i+1)
		}
	}
}

func TestTheClientThatNeedsUprobesIsNamed(t *testing.T) {
	assert.Equal(t, "a client", neededBy(&queryCoreUprobeDemand{}))
	assert.Equal(t, "a client with ECC_SM4_CBC_SM3", neededBy(&queryCoreUprobeDemand{Cipher: 0xe013}))
	assert.Equal(t, "client 10.0.0.8 with TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256",
		neededBy(&queryCoreUprobeDemand{Family: unix.AF_INET, Address: [16]byte{10, 0, 0, 8}, Cipher: 0xc027}))
}
