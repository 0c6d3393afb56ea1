package main

import (
	"context"
	_ "embed"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/uuid"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// nodeImages is how many images a kubelet lists by default.
const nodeImages = 50

//go:embed models.yaml
var modelsYAML []byte

// models has one object of each kind that a bank has thousands of.
type models struct {
	Pod        corev1.Pod
	Node       corev1.Node
	Service    corev1.Service
	Claim      corev1.PersistentVolumeClaim
	Volume     corev1.PersistentVolume
	Resize     v1alpha1.InstanceResize
	Experiment v1alpha1.ChaosExperiment
}

func parseModels() (*models, error) {
	all := &models{}
	err := yaml.UnmarshalStrict(modelsYAML, all)
	if err != nil {
		return nil, fmt.Errorf("read the models: %w", err)
	}

	all.Node.Status.Capacity = nodeRoom()
	all.Node.Status.Allocatable = nodeRoom()
	for i := range nodeImages {
		name := fmt.Sprint("registry.example/team/image-", i)
		names := []string{name + ":1.2.3", name + "@sha256:" + strings.Repeat("5f", 32)}
		all.Node.Status.Images = append(all.Node.Status.Images, corev1.ContainerImage{Names: names, SizeBytes: 300 << 20})
	}
	return all, nil
}

// complete has a real API server add its defaults and managed fields. The models do not stay there.
func (all *models) complete(ctx context.Context, kube client.Client) error {
	for _, o := range []client.Object{&all.Pod, &all.Node, &all.Service, &all.Claim, &all.Volume, &all.Resize, &all.Experiment} {
		err := roundTrip(ctx, kube, o)
		if err != nil {
			return fmt.Errorf("write the model %T: %w", o, err)
		}
	}
	return nil
}

func roundTrip(ctx context.Context, kube client.Client, o client.Object) error {
	created := o.DeepCopyObject().(client.Object)
	err := kube.Create(ctx, created, client.FieldOwner("kube-controller-manager"))
	if err != nil {
		return err
	}

	o.SetResourceVersion(created.GetResourceVersion())
	err = kube.Status().Update(ctx, o, client.FieldOwner("kubelet"))
	if err != nil {
		return err
	}

	return kube.Delete(ctx, created, client.GracePeriodSeconds(0))
}

// rename makes a shallow copy of a model an object of its own.
func rename(o *metav1.ObjectMeta, namespace, name string) {
	o.Namespace = namespace
	o.Name = name
	o.UID = uuid.NewUUID()
	o.ResourceVersion = ""
}
