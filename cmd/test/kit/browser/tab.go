package browser

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"
)

// hangTimeout only detects a hang.
const hangTimeout = 5 * time.Minute

// Tab is a page that a test operates with the mouse and the keyboard, through the Chrome DevTools Protocol. Its
// methods fail the test, and so does a script error or a violation of the page's security policy.
type Tab struct {
	t        *testing.T
	requests *os.File
	replies  *bufio.Reader
	session  string
	lastID   int
}

type params = map[string]any

// NewTab starts a browser with one empty tab, 1,440 pixels wide.
func NewTab(t *testing.T) *Tab {
	tab := &Tab{t: t}
	browserIn, requests, err := os.Pipe()
	tab.check(err)
	replies, browserOut, err := os.Pipe()
	tab.check(err)
	cmd := chromium(t, "--remote-debugging-pipe")
	// The browser exits when the pipe closes. Killing it would leave its children writing to the test's directory.
	cmd.ExtraFiles = []*os.File{browserIn, browserOut}
	cmd.Cancel = requests.Close
	cmd.WaitDelay = hangTimeout
	cmd.Stderr = &strings.Builder{} // makes Wait include the children
	tab.check(cmd.Start())
	browserIn.Close()
	browserOut.Close()
	t.Cleanup(func() {
		_ = cmd.Wait()
		_ = replies.Close()
	})
	tab.requests = requests
	tab.replies = bufio.NewReader(replies)
	var ids struct{ TargetID, SessionID string }
	tab.check(tab.call("Target.createTarget", params{"url": "about:blank"}, &ids))
	tab.check(tab.call("Target.attachToTarget", params{"targetId": ids.TargetID, "flatten": true}, &ids))
	tab.session = ids.SessionID
	tab.send("Runtime.enable", params{})
	tab.send("Log.enable", params{})
	tab.Resize(1440, 1000)
	return tab
}

func (tab *Tab) check(err error) {
	tab.t.Helper()
	if err != nil {
		tab.t.Fatal(err)
	}
}

func (tab *Tab) send(method string, p params) { tab.check(tab.call(method, p, &struct{}{})) }

func (tab *Tab) call(method string, p params, result any) error {
	tab.lastID++
	request := params{"id": tab.lastID, "method": method, "params": p}
	if tab.session != "" {
		request["sessionId"] = tab.session
	}

	data, err := json.Marshal(request)
	tab.check(err)
	_, err = tab.requests.Write(append(data, 0))
	tab.check(err)
	for {
		data, err := tab.replies.ReadBytes(0)
		tab.check(err)
		var m struct {
			ID            int
			Method        string
			Result, Error json.RawMessage
			Params        struct{ Entry struct{ Source string } }
		}
		tab.check(json.Unmarshal(data[:len(data)-1], &m))
		switch {
		case m.Method == "Runtime.exceptionThrown" || m.Params.Entry.Source == "security":
			tab.t.Errorf("the browser reports: %s", data)
		case m.ID == tab.lastID && m.Error != nil:
			return fmt.Errorf("%s: %s", method, m.Error)
		case m.ID == tab.lastID:
			return json.Unmarshal(m.Result, result)
		}
	}
}

// Resize sets the size of the window in pixels.
func (tab *Tab) Resize(width, height int) {
	tab.send("Emulation.setDeviceMetricsOverride", params{"width": width, "height": height, "deviceScaleFactor": 1, "mobile": false})
}

// SetDark selects the color scheme that the user prefers.
func (tab *Tab) SetDark(dark bool) {
	scheme := "light"
	if dark {
		scheme = "dark"
	}
	tab.send("Emulation.setEmulatedMedia", params{"features": []params{{"name": "prefers-color-scheme", "value": scheme}}})
}

// Fill replaces the text of a field.
func (tab *Tab) Fill(selector, text string) {
	tab.t.Helper()
	tab.Await(fmt.Sprintf("(e => (e.focus(), e.select(), e === document.activeElement))(one(%q))", selector))
	tab.send("Input.insertText", params{"text": text})
	tab.Await(fmt.Sprintf("one(%q).value === %q", selector, text))
}

// Clipboard returns the text that the page has copied.
func (tab *Tab) Clipboard() string {
	tab.t.Helper()
	tab.send("Browser.grantPermissions", params{"permissions": []string{"clipboardReadWrite", "clipboardSanitizedWrite"}})
	tab.send("Emulation.setFocusEmulationEnabled", params{"enabled": true})
	tab.Await("(window.copied = '', navigator.clipboard.readText().then(text => { window.copied = text }))")
	return tab.Await("window.copied")
}

// Open loads a URL.
func (tab *Tab) Open(url string) {
	tab.t.Helper()
	tab.Await("window.previous = true")
	tab.send("Page.navigate", params{"url": url})
	tab.Await("!window.previous")
}

// Await waits until the page is loaded and a JavaScript expression is truthy, and returns that value as a string.
// The expression can use all(SELECTOR) and one(SELECTOR, TEXT).
func (tab *Tab) Await(expression string) string {
	tab.t.Helper()
	const script = `{
		const all = q => [...document.querySelectorAll(q)], one = (q, text = "") => all(q).find(e => e.textContent.includes(text));
		String(document.readyState === "complete" && (%s) || "")
	}`
	evaluate := func(expression string) string {
		var r struct{ Result struct{ Value string } }
		_ = tab.call("Runtime.evaluate", params{"expression": fmt.Sprintf(script, expression)}, &r) // it fails during a navigation
		return r.Result.Value
	}
	for end := time.Now().Add(hangTimeout); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		if value := evaluate(expression); value != "" {
			return value
		}
	}

	tab.t.Fatalf("%s is not true on this page: %s", expression, evaluate("location.href + document.body.innerText"))
	return ""
}

// Text waits for an element, and returns its text if it is visible.
func (tab *Tab) Text(selector string) string {
	tab.t.Helper()
	return tab.Await(fmt.Sprintf("all(%q).find(e => e.checkVisibility()).innerText", selector))
}

// Click clicks the first matching element that contains a text.
func (tab *Tab) Click(selector, text string) {
	tab.t.Helper()
	tab.Drag(selector, text, 0.5, 0.5)
}

// Drag moves the pressed mouse across an element, between two fractions of its width.
func (tab *Tab) Drag(selector, text string, from, to float64) {
	tab.t.Helper()
	var box struct{ X, Y, Width, Height float64 }
	tab.check(json.Unmarshal([]byte(tab.Await(fmt.Sprintf(
		`(e => (e.scrollIntoView({block: "nearest"}), JSON.stringify(e.getBoundingClientRect())))(one(%q, %q))`, selector, text,
	))), &box))
	mouse := func(event string, at float64) {
		tab.send("Input.dispatchMouseEvent", params{
			"type": event, "x": box.X + at*box.Width, "y": box.Y + box.Height/2, "button": "left", "clickCount": 1,
		})
	}
	mouse("mousePressed", from)
	mouse("mouseMoved", to)
	mouse("mouseReleased", to)
}

// Press presses keys, such as "a", "Enter" or "Shift+ArrowLeft".
func (tab *Tab) Press(keys ...string) {
	for _, key := range keys {
		key, shift := strings.CutPrefix(key, "Shift+")
		p := params{"type": "keyDown", "key": key}
		if shift {
			p["modifiers"] = 8
		}
		if len(key) == 1 {
			p["text"] = key
		}
		tab.send("Input.dispatchKeyEvent", p)
	}
}

// Screenshot saves the window as a PNG file.
func (tab *Tab) Screenshot(file string) {
	var picture struct{ Data []byte }
	tab.check(tab.call("Page.captureScreenshot", params{}, &picture))
	tab.check(os.WriteFile(file, picture.Data, 0o644))
}
