package clusters

import (
	"context"
	"fmt"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	volumehelper "k8s.io/component-helpers/storage/volume"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const volumesPerNode = 50

// localVolumes is an API server with bound claims and their volumes. Like a real one, it ignores the size of a page
// if a request has a resource version.
type localVolumes struct {
	client.Reader
	count int
}

func (s localVolumes) List(_ context.Context, list client.ObjectList, how ...client.ListOption) error {
	options := (&client.ListOptions{}).ApplyOptions(how).AsListOptions()
	if options.Limit == 0 || options.ResourceVersion != "" {
		return fmt.Errorf("%T is read in one piece", list)
	}

	first, _ := strconv.Atoi(options.Continue)
	end := min(s.count, first+int(options.Limit))

	for i := first; i < end; i++ {
		switch page := list.(type) {
		case *corev1.PersistentVolumeClaimList:
			page.Items = append(page.Items, boundClaim(i))
		case *corev1.PersistentVolumeList:
			page.Items = append(page.Items, boundVolume(i))
		default:
			return nil
		}
	}

	if end < s.count {
		list.SetContinue(strconv.Itoa(end))
		list.SetRemainingItemCount(new(int64(s.count - end)))
	}

	return nil
}

func terabyte() corev1.ResourceList {
	return corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Ti")}
}

func boundClaim(i int) corev1.PersistentVolumeClaim {
	var claim corev1.PersistentVolumeClaim
	claim.Namespace = "shop"
	claim.Name = fmt.Sprint("data-", i)
	claim.Labels = map[string]string{"instance": claim.Name}
	claim.Annotations = map[string]string{
		volumehelper.AnnBindCompleted:      "yes",
		corev1.LastAppliedConfigAnnotation: strings.Repeat("x", 1000),
	}
	claim.Spec.VolumeName = fmt.Sprint("volume-", i)
	claim.Spec.Resources.Requests = terabyte()
	claim.Status.Capacity = terabyte()

	return claim
}

func boundVolume(i int) corev1.PersistentVolume {
	node := corev1.NodeSelectorRequirement{
		Key:      corev1.LabelHostname,
		Operator: corev1.NodeSelectorOpIn,
		Values:   []string{fmt.Sprint("node-", i/volumesPerNode)},
	}

	var volume corev1.PersistentVolume
	volume.Name = fmt.Sprint("volume-", i)
	volume.Labels = map[string]string{corev1.LabelTopologyZone: "east", "disk": volume.Name}
	volume.Spec.Capacity = terabyte()
	volume.Spec.CSI = &corev1.CSIPersistentVolumeSource{Driver: "lvm", VolumeHandle: volume.Name}
	volume.Spec.NodeAffinity = &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{
		NodeSelectorTerms: []corev1.NodeSelectorTerm{{MatchExpressions: []corev1.NodeSelectorRequirement{node}}},
	}}
	volume.Status.Phase = corev1.VolumeBound

	return volume
}

func liveBytes() int {
	var stats runtime.MemStats

	runtime.GC()
	runtime.ReadMemStats(&stats)

	return int(stats.HeapAlloc)
}

func TestClaimsAndVolumesAreReadInPagesAndReduced(t *testing.T) {
	// The whole objects take over 5,000 bytes.
	const bytesPerClaimAndVolume = 1600

	for _, count := range []int{1500, 15000} {
		before := liveBytes()

		objects, err := ReadObjects(t.Context(), localVolumes{count: count})
		require.NoError(t, err)
		require.Less(t, (liveBytes()-before)/count, bytesPerClaimAndVolume)

		require.Len(t, objects.Storage.Claims, count)
		require.Len(t, objects.Storage.Volumes, count)

		last := count - 1
		claim := objects.Storage.Claims[last]
		require.Equal(t, boundClaim(last).Name, claim.Name)
		require.Equal(t, boundClaim(last).Spec, claim.Spec)
		require.Equal(t, map[string]string{volumehelper.AnnBindCompleted: "yes"}, claim.Annotations)

		volume := objects.Storage.Volumes[last]
		require.Equal(t, claim.Spec.VolumeName, volume.Name)
		require.Equal(t, boundVolume(last).Spec.NodeAffinity, volume.Spec.NodeAffinity)
		require.Equal(t, map[string]string{corev1.LabelTopologyZone: "east"}, volume.Labels)
		require.Equal(t, "lvm", volume.Spec.CSI.Driver)
	}
}
