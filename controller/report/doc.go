// Package report makes the report of a ChaosExperiment that is over: what was
// planned and done, what the databases felt before, during and after it, how long
// they took to recover, and what that suggests.
//
// Everything here is a pure function of the experiment's status and of what the
// agents remember of its targets. What is not known is left out and named in
// Missing; nothing is guessed. A Report is written as JSON for programs and as one
// page of HTML for people, which needs no other file and runs no script. Both are
// packed for a ConfigMap, whose limit is 1 MiB. A Drill is the same for a ChaosWorkflow: what
// its experiments' reports say in short, step by step.
//
// # Figures
//
// An agent remembers steps of ten seconds, and of five minutes after ten minutes.
// A figure "during" the fault is the average over the steps that touch it, so that
// a short fault shows weaker than it was. A recovery time is the end of the last
// step that was not normal: the truth is up to one step less. A primary that has become a
// replica has other statements to answer, so these are not compared from then on.
//
// Whether databases recovered does not depend on how much clients ask for afterwards. They did when
// statements fail no more often than before and take no longer, replicas have caught up, servers
// answer, and each database cluster has a primary. Fewer statements are only noted.
//
// What a database cluster went through as a whole is told by what its servers answered to
// active probes: how long none was a primary that worked (RTO), and how far behind the replica
// was that took over (RPO). A role changes between two answers, so there is a least and a most.
// A primary that its agent reaches and that answers hardly a statement is not taken to have
// worked, nor to have been gone. Without probes there are the statements of all members together.
//
// # Canary
//
// If the experiment had a canary, its measurements replace these estimates and are compared with the objectives. An
// objective is met only if the fault ran as specified and had hits.
//
// # Charts
//
// They are drawn here, in the page's own template, so that every text passes the
// same escaping and colours follow the reader's light or dark scheme. Of the
// libraries that write SVG, go-analyze/charts knows neither a time axis with uneven
// steps nor a scheme, wcharczuk/go-chart does not escape texts, and either takes 6 MB
// for the fonts it measures with; the controller has less than that to spare.
//
// To add a rule: a function in rules.go and its name in rules.
package report
