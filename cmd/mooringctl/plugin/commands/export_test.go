package commands

var CompletionTimeout = completionTimeout
var Completions = completions
