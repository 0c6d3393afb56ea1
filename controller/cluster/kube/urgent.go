package kube

import (
	"context"

	"sigs.k8s.io/controller-runtime/pkg/client"
)

type urgentKey struct{}

// Urgent marks the requests of an active fault or of the kill switch. They do not wait for the client's rate limits,
// which other work can use up.
func Urgent(ctx context.Context) context.Context { return context.WithValue(ctx, urgentKey{}, true) }

func isUrgent(ctx context.Context) bool { return ctx.Value(urgentKey{}) != nil }

// SetUnlimited sets the client for the urgent patches and live reads. It must have no cache and no rate limit.
func (c *Client) SetUnlimited(unlimited client.Client) {
	c.unlimited = unlimited
	c.Live = liveReader{limited: c.Live, unlimited: unlimited}
}

func (c *Client) writer(ctx context.Context) client.Client {
	if c.unlimited != nil && isUrgent(ctx) {
		return c.unlimited
	}
	return c.Client
}

// Patch patches an object.
func (c *Client) Patch(ctx context.Context, o client.Object, patch client.Patch, options ...client.PatchOption) error {
	return c.writer(ctx).Patch(ctx, o, patch, options...)
}

type liveReader struct{ limited, unlimited client.Reader }

func (r liveReader) reader(ctx context.Context) client.Reader {
	if isUrgent(ctx) {
		return r.unlimited
	}
	return r.limited
}

// Get implements client.Reader.
func (r liveReader) Get(ctx context.Context, key client.ObjectKey, o client.Object, options ...client.GetOption) error {
	return r.reader(ctx).Get(ctx, key, o, options...)
}

// List implements client.Reader.
func (r liveReader) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	return r.reader(ctx).List(ctx, list, options...)
}
