// Package commands is the kubectl plugin: `kubectl mooring`, also available as `mooringctl kube`. It reads and
// writes Mooring's custom resources with the user's kubeconfig and permissions, and reads the agents'
// metrics through the API server.
//
// The plugin never connects to the agents or the controller directly. It reports the progress of an
// experiment or a resize from the resource's status. Interrupting a watch does not stop the operation.
//
// Execute a Command only once, from one goroutine. A *Failure carries the exit status. Any other error is a
// usage error.
//
// # Layout
//
// Each command group is a package below this one, with its own flags and tests. New assembles them and passes
// each the shared plugin.Client. The other packages in directory plugin contain code that several groups use.
// The tests in this directory cover behavior that is common to all commands.
//
// # Adding a command
//
// Create a package here with a function NewCommand(*plugin.Client), and add it to New.
// Print the result with Client.Print or Client.PrintObject, which implement -o. Test it with package
// plugintest. To add a resource type to get, describe, wait and shell completion, add it to
// resources.Types.
package commands
