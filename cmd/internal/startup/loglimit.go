package startup

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

// This file rate-limits repeated log messages. For example, client-go logs the same error several
// times a second while the API server is unreachable.

// maxMessages is the number of distinct messages that are tracked. It bounds memory usage.
const maxMessages = 256

// LogLimiter logs each message at most once per period, regardless of its attributes. It adds the number of
// suppressed repeats.
type LogLimiter struct {
	slog.Handler
	period  time.Duration
	limiter *limiter
}

type limiter struct {
	mu  sync.Mutex
	all map[string]*count
}

type count struct {
	at         time.Time
	suppressed int
}

// NewLogLimiter returns a Handler that wraps h.
func NewLogLimiter(h slog.Handler, period time.Duration) *LogLimiter {
	return &LogLimiter{Handler: h, period: period, limiter: &limiter{all: map[string]*count{}}}
}

// Handle implements slog.Handler.
func (h *LogLimiter) Handle(ctx context.Context, r slog.Record) error {
	left, pass := h.limiter.allow(r.Level.String()+" "+r.Message, h.period, time.Now())
	if !pass {
		return nil
	}
	if left > 0 {
		r = r.Clone()
		r.AddAttrs(slog.Int("left_out", left))
	}
	return h.Handler.Handle(ctx, r)
}

// WithAttrs implements slog.Handler. The result shares the rate limit with h.
func (h *LogLimiter) WithAttrs(attrs []slog.Attr) slog.Handler {
	return &LogLimiter{Handler: h.Handler.WithAttrs(attrs), period: h.period, limiter: h.limiter}
}

// WithGroup implements slog.Handler. The result shares the rate limit with h.
func (h *LogLimiter) WithGroup(name string) slog.Handler {
	return &LogLimiter{Handler: h.Handler.WithGroup(name), period: h.period, limiter: h.limiter}
}

// allow returns the number of suppressed repeats of a message, and whether to log it now.
func (s *limiter) allow(message string, period time.Duration, now time.Time) (left int, pass bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.all[message]
	if c != nil && now.Sub(c.at) < period {
		c.suppressed++
		return 0, false
	}
	if c == nil {
		if len(s.all) >= maxMessages {
			clear(s.all)
		}
		c = &count{}
		s.all[message] = c
	}

	left = c.suppressed
	c.at = now
	c.suppressed = 0
	return left, true
}
