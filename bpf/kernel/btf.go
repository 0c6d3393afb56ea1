package kernel

import (
	"sync"
	"time"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/btf"
)

// kernelTypesTTL is how long the kernel's BTF stays cached after its last use. It takes several MiB and
// is rarely needed after the agent has started.
const kernelTypesTTL = 30 * time.Second

// kernelTypes caches the BTF from /sys/kernel/btf. Decoding it takes longer than loading any of the
// programs.
var kernelTypes struct {
	mu     sync.Mutex
	cache  *btf.Cache
	forget *time.Timer
}

// Types returns the BTF cache and restarts its expiry timer. It is safe for concurrent use.
func Types() *btf.Cache {
	t := &kernelTypes
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.cache != nil && t.forget.Stop() {
		t.forget.Reset(kernelTypesTTL)
		return t.cache
	}

	cache := btf.NewCache()
	t.cache = cache
	t.forget = time.AfterFunc(kernelTypesTTL, func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		if t.cache == cache {
			t.cache = nil
			t.forget = nil // this function refers to the cache too
		}
	})
	return cache
}

// ForgetTypes frees the cached BTF. Call it when no program will be loaded soon. It is safe for
// concurrent use.
func ForgetTypes() {
	t := &kernelTypes
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.cache != nil {
		t.forget.Stop()
		t.cache = nil
		t.forget = nil
	}
}

// NewCollection loads a collection with the shared BTF cache.
func NewCollection(spec *ebpf.CollectionSpec) (*ebpf.Collection, error) {
	return ebpf.NewCollectionWithOptions(spec, ebpf.CollectionOptions{Cache: Types()})
}
