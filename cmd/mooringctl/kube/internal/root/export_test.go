package root

var CompletionTimeout = completionTimeout
var Completions = completions
