package main

import (
	"context"
	"fmt"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const (
	// jobInterval gives ten job pods a second.
	jobInterval = 100 * time.Millisecond
	// runningJobs is how many exist together.
	runningJobs = 50
	// firstJobAddress is beyond the addresses of all other pods.
	firstJobAddress = 4_000_000
)

// startJob creates, schedules and starts the pod of a job in the first large namespace.
func (b *bank) startJob(i int) *corev1.Pod {
	outline := b.bystander(i)
	outline.Namespace = b.divisions[0][0].namespace()
	outline.Name = fmt.Sprintf("job-%07d", i)
	running := b.newPod(outline, workload{kind: "Job", name: outline.Name}, podAddress(firstJobAddress+i))

	scheduled := *running
	scheduled.Status = corev1.PodStatus{Phase: corev1.PodPending}
	created := scheduled
	created.Spec.NodeName = ""

	b.front.Pods.Put(&created)
	b.front.Pods.Put(&scheduled)
	b.front.Pods.Put(running)
	return running
}

// deleteJob causes the events of a graceful deletion.
func (b *bank) deleteJob(running *corev1.Pod) {
	terminating := *running
	terminating.DeletionTimestamp = new(metav1.Now())
	ended := terminating
	ended.Status.Phase = corev1.PodSucceeded
	ended.Status.Conditions = nil
	final := ended

	b.front.Pods.Put(&terminating)
	b.front.Pods.Put(&ended)
	b.front.Pods.Delete(&final)
}

// runJobs has jobs come and go until stop is called, which deletes the remaining ones.
func (b *bank) runJobs(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running []*corev1.Pod
	var done sync.WaitGroup

	done.Go(func() {
		ticks := time.Tick(jobInterval)
		for i := 0; ctx.Err() == nil; i++ {
			running = append(running, b.startJob(i))
			if len(running) > runningJobs {
				b.deleteJob(running[0])
				running = running[1:]
			}
			<-ticks
		}
	})

	return func() {
		cancel()
		done.Wait()
		for _, pod := range running {
			b.deleteJob(pod)
		}
	}
}
