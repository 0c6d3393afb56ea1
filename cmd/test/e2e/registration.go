package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/util/cert"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const (
	// backdating is how long before their creation the webhooks' certificates become valid.
	backdating = time.Hour
	// settledTerm is how long a controller must have led before an older CA bundle counts as its own. It keeps its
	// certificates if it loses the Lease and regains it.
	settledTerm = 30 * time.Second
)

// webhooksRegistered fails until the leader has written its CA bundles, which it does after it has become Ready.
// During a rollout, an outgoing controller can lead for a moment and write its own. Those do not count.
func (s *stage) webhooksRegistered(ctx context.Context) error {
	earliest, err := s.earliestBundle(ctx)
	if err != nil {
		return err
	}

	var validating admissionregistrationv1.ValidatingWebhookConfigurationList
	var mutating admissionregistrationv1.MutatingWebhookConfigurationList
	if err := errors.Join(s.Client.List(ctx, &validating), s.Client.List(ctx, &mutating)); err != nil {
		return err
	}

	var errs []error
	for _, configuration := range validating.Items {
		for _, w := range configuration.Webhooks {
			errs = append(errs, issuedSince(earliest, configuration.Name, w.ClientConfig.CABundle))
		}
	}

	for _, configuration := range mutating.Items {
		for _, w := range configuration.Webhooks {
			errs = append(errs, issuedSince(earliest, configuration.Name, w.ClientConfig.CABundle))
		}
	}
	return errors.Join(errs...)
}

// earliestBundle returns from when a CA bundle is the leader's, by its clock. It fails if that pod is being replaced.
func (s *stage) earliestBundle(ctx context.Context) (time.Time, error) {
	var lease coordinationv1.Lease
	if err := s.Client.Get(ctx, client.ObjectKey{Namespace: system, Name: "mooring-controller"}, &lease); err != nil {
		return time.Time{}, err
	}

	holder := lease.Spec.HolderIdentity
	if holder == nil || *holder == "" || lease.Spec.AcquireTime == nil || lease.Spec.RenewTime == nil {
		return time.Time{}, errors.New("no controller leads")
	}

	var pod corev1.Pod
	if err := s.Client.Get(ctx, client.ObjectKey{Namespace: system, Name: *holder}, &pod); err != nil {
		return time.Time{}, fmt.Errorf("find the leader: %w", err)
	}
	if pod.DeletionTimestamp != nil {
		return time.Time{}, fmt.Errorf("the leader %s is being deleted", pod.Name)
	}

	elected := lease.Spec.AcquireTime.Time
	if lease.Spec.RenewTime.Sub(elected) >= settledTerm && pod.Status.StartTime != nil {
		return pod.Status.StartTime.Time, nil
	}
	return elected, nil
}

func issuedSince(earliest time.Time, name string, caBundle []byte) error {
	bundle, err := cert.ParseCertsPEM(caBundle)
	if err != nil {
		return fmt.Errorf("%s has no CA bundle", name)
	}
	// Certificates have whole seconds.
	if bundle[0].NotBefore.Add(backdating).Before(earliest.Truncate(time.Second)) {
		return fmt.Errorf("%s has the CA bundle of an earlier leader", name)
	}
	return nil
}
