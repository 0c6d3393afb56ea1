// Package profile records each instance's resource usage by hour of the week. From these profiles it
// recommends new limits, and neighbors whose peaks occur at different times.
//
// A Book samples each Resource once a minute, and adds the value to one of the 168 hours of the week,
// starting on Monday at 00:00. All nodes use UTC, so profiles from different nodes are comparable, no
// hour repeats, and no time zone database is needed. After a daylight saving change, a profile adapts
// within a few weeks.
//
// Profiles do not show bursts that are shorter than a minute. They exclude minutes in which the instance
// had an active fault or restarted.
//
// A Book also keeps the peaks of each of the last days, from which the controller builds the trend of a shard.
//
// # Advice
//
// The rules are the autoscaler's. CPU is raised based on the busiest hour, and lowered based on the busiest
// minute. Memory is raised based on unreclaimable memory, and lowered based on the working set.
// Two instances are partners if their combined peak is at least 25% below the sum of their peaks. A
// replica must be able to take over its primary's load, so it gets neither a lower limit nor a partner
// until a week after its promotion.
//
// # Limits
//
// For each hour and resource, a sketch stores at most eight weighted values. This takes 21 KiB per
// instance. Beyond 256 instances, the least recently seen one is evicted. The weight of a sample decays
// to 70% after one week, and to zero after seven.
//
// # Identity
//
// A profile is keyed by instance ID. For a pod that a policy selects, the ID consists of namespace, pod
// and container, so the profile survives container restarts and recreated StatefulSet pods. If the ID is
// a cgroup path that contains the container ID, each new container starts a new profile.
//
// # Clocks
//
// Rates use the monotonic clock. An incorrect wall clock only assigns samples to the wrong hour. After a
// clock jump of any size, old data keeps at least a quarter of its weight, and normal weighting resumes
// when the hour is sampled again.
//
// The caller persists a Book with Encode and Decode. This package does not read from the kernel, write
// files or apply recommendations.
package profile
