// Package requester records who did what, and decides whether an approval comes from a second person.
//
// Only a webhook learns a user's name, and it cannot know whether the API server will store the request. The Registry
// therefore keeps the name in memory under the key of each action. Once the change is stored, the Trail derives the
// same actions from the watch event and reports them, and reconcilers copy the names to the status.
package requester
