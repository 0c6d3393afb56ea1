package chaos

var ExperimentProgress = experimentProgress
