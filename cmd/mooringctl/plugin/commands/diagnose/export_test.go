package diagnose

var ParseAt = parseAt
