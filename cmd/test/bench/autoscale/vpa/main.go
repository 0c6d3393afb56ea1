// Command vpa compares Mooring's CPU decisions with the recommender of the Vertical Pod Autoscaler, and prints
// JSON lines. It is a separate module, so that Mooring does not depend on VPA.
package main

import (
	"bytes"
	"flag"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"sort"
	"time"

	"k8s.io/autoscaler/vertical-pod-autoscaler/pkg/recommender/logic"
	"k8s.io/autoscaler/vertical-pod-autoscaler/pkg/recommender/model"

	"github.com/mooring-dev/mooring/cmd/test/bench/autoscale"
)

func main() {
	dir := flag.String("traces", "", "`directory` with CSV files (default: generated traces)")
	statement := flag.Duration("statement", replay.DefaultStatement, "CPU `time` of a statement; longer ones cause larger bursts")
	flag.Parse()
	log.SetFlags(0)
	traces, err := load(*dir)
	if err != nil {
		log.Fatal(err)
	}

	for i := range traces {
		traces[i].Statement = max(0, *statement)
	}

	ours, mostResizes := report("Mooring", replay.Mooring, traces)
	defaults, _ := report("VPA", func() replay.Scaler { return vpa(defaultMargin) }, traces)
	var matched float64
	for _, t := range traces {
		// One margin for all traces would be that of the most difficult one, and make VPA look wasteful on the others.
		margin := matchingMargin(replay.Run(t, replay.Mooring()).Unserved, t)
		s := replay.Run(t, vpa(margin))
		show(fmt.Sprintf("VPA with a margin of %.0f%%, %s", 100*margin, t.Name), s)
		matched += s.MeanLimit / float64(len(traces))
	}

	atMost("demand not served", ours.Unserved, "%", defaults.Unserved/30)
	atMost("resizes", ours.Resizes, "per day", 15)
	atMost("resizes on the worst trace", mostResizes, "per day", 48)
	atMost("mean CPU limit", ours.MeanLimit, "% of peak", matched)
}

const (
	defaultMargin = 0.15
	maxMargin     = 6.5
	marginStep    = 0.05
)

// matchingMargin returns the smallest margin with which VPA leaves at most that much demand unserved, or maxMargin.
func matchingMargin(unserved float64, t replay.Trace) float64 {
	margin := func(steps int) float64 { return defaultMargin + float64(steps)*marginStep }
	return margin(sort.Search((maxMargin-defaultMargin)/marginStep, func(steps int) bool {
		return replay.Run(t, vpa(margin(steps))).Unserved <= unserved
	}))
}

func load(dir string) ([]replay.Trace, error) {
	if dir == "" {
		return replay.Generate(14), nil
	}

	files, _ := filepath.Glob(filepath.Join(dir, "*.csv"))
	if len(files) == 0 {
		return nil, fmt.Errorf("%s contains no *.csv file: set TRACES to a directory of traces, or omit it", dir)
	}

	traces := make([]replay.Trace, len(files))
	for i, file := range files {
		text, err := os.ReadFile(file)
		if err == nil {
			traces[i], err = replay.Read(filepath.Base(file), bytes.NewReader(text))
		}
		if err != nil {
			return nil, err
		}
	}
	return traces, nil
}

// report prints the score of a scaler on each trace, and returns their mean.
func report(name string, scaler func() replay.Scaler, traces []replay.Trace) (all replay.Score, mostResizes float64) {
	for _, t := range traces {
		s := replay.Run(t, scaler())
		n := float64(len(traces))
		show(name+", "+t.Name, s)
		all.MeanLimit += s.MeanLimit / n
		all.Unserved += s.Unserved / n
		all.Resizes += s.Resizes / n
		mostResizes = max(mostResizes, s.Resizes)
	}
	show(name+", all traces", all)
	return all, mostResizes
}

func show(name string, s replay.Score) {
	result(name+": mean CPU limit", s.MeanLimit, "% of peak", "measured", true)
	result(name+": demand not served", s.Unserved, "%", "measured", true)
	result(name+": resizes", s.Resizes, "per day", "measured", true)
}

func atMost(name string, value float64, unit string, goal float64) {
	result(name, value, unit, fmt.Sprintf("<= %.4g", goal), value <= goal)
}

func result(name string, value float64, unit, goal string, ok bool) {
	fmt.Printf(`{"name":%q,"value":%.4g,"unit":%q,"goal":%q,"ok":%t}`+"\n", name, value, unit, goal, ok)
}

// vpa runs the recommender with a margin, for a pod whose limit equals its request. It models the updater, which
// acts outside the recommended range, or on a difference of 10% in a pod that is 12 hours old.
func vpa(margin float64) replay.Scaler {
	recommender := logic.CreatePodResourceRecommender(logic.RecommendationConfig{
		SafetyMarginFraction: margin, PodMinCPUMillicores: 25,
		TargetCPUPercentile: 0.9, LowerBoundCPUPercentile: 0.5, UpperBoundCPUPercentile: 0.95,
		ConfidenceIntervalCPU: 24 * time.Hour, ConfidenceIntervalMemory: 24 * time.Hour,
	})
	usage := model.NewAggregateContainerState()
	start := time.Date(2026, 1, 5, 0, 0, 0, 0, time.UTC)
	var sum int64
	return func(second int, used, _, limit int64) int64 {
		sum += used
		if second%60 != 59 {
			return limit
		}

		age := time.Duration(second) * time.Second
		usage.AddSample(&model.ContainerUsageSample{
			MeasureStart: start.Add(age), Usage: model.ResourceAmount(sum / 60), Resource: model.ResourceCPU,
		})
		sum = 0
		r := recommender.GetRecommendedPodResources(model.ContainerNameToAggregateStateMap{"db": usage})["db"]
		cpu := func(r model.Resources) int64 { return int64(r[model.ResourceCPU]) }
		differs := 10*max(cpu(r.Target)-limit, limit-cpu(r.Target)) >= limit
		if limit < cpu(r.LowerBound) || limit > cpu(r.UpperBound) || age > 12*time.Hour && differs {
			return cpu(r.Target)
		}
		return limit
	}
}
