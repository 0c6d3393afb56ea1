package query

// Metrics is the reply to a query of type Metrics, by node. The controller's own have the key "".
type Metrics map[string]MetricsText

// MetricsText has metrics in the text format of Prometheus, or the reason why there are none.
type MetricsText struct {
	Text  string `json:"text,omitempty"`
	Error string `json:"error,omitempty"`
}
