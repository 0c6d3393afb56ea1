package kube

import (
	"context"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// A Write is a kind of request that the controller makes on its own.
type Write int

// The writes that Client.BeforeWrite receives.
const (
	WriteCreate Write = iota
	WriteAbort
	WriteDelete
)

// Create creates an object.
func (c *Client) Create(ctx context.Context, o client.Object, options ...client.CreateOption) error {
	err := c.write(WriteCreate, o, func() error { return c.Client.Create(ctx, o, options...) })
	c.noteWrite(o, err)
	return err
}

// Delete deletes an object.
func (c *Client) Delete(ctx context.Context, o client.Object, options ...client.DeleteOption) error {
	return c.write(WriteDelete, o, func() error { return c.Client.Delete(ctx, o, options...) })
}

// Abort sets spec.abort of an experiment, workflow or resize. It does not modify o.
func (c *Client) Abort(ctx context.Context, o client.Object) error {
	patch := client.RawPatch(types.MergePatchType, []byte(`{"spec":{"abort":true}}`))
	return c.write(WriteAbort, o, func() error { return c.Patch(ctx, o.DeepCopyObject().(client.Object), patch) })
}

func (c *Client) write(w Write, o client.Object, send func() error) error {
	if c.BeforeWrite == nil {
		return send()
	}
	failed := c.BeforeWrite(w, o)
	err := send()
	if err != nil {
		failed()
	}
	return err
}
