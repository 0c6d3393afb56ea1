package install

var PrintNodeCapabilities = printNodeCapabilities
