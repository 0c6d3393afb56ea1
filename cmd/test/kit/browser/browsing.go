// Package browser renders pages in Chromium. Only tests import it.
package browser

import (
	"encoding/json"
	"fmt"
	"html"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	nethtml "golang.org/x/net/html"
)

// measuring embeds a page in a frame, because the page itself may forbid scripts.
const measuring = `<!doctype html><body style="margin:0"><iframe style="border:0;width:%dpx;height:800px" srcdoc="%s"></iframe><pre id="out"></pre><script>
onload = () => {
	const d = document.querySelector("iframe").contentDocument, box = e => e.getBoundingClientRect(), all = q => [...d.querySelectorAll(q)];
	document.getElementById("out").textContent = JSON.stringify(%s);
}
</script>`

// Measure renders a page at a width in pixels, evaluates a JavaScript expression, and decodes the result
// into out. The expression can use the page's document as d, all(SELECTOR) and box(ELEMENT).
func Measure(t *testing.T, page string, width int, script string, out any, args ...string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "frame.html")
	if err := os.WriteFile(file, fmt.Appendf(nil, measuring, width, html.EscapeString(page), script), 0o600); err != nil {
		t.Fatal(err)
	}

	root, err := nethtml.Parse(strings.NewReader(string(Run(t, append(args, "--dump-dom", "file://"+file)...))))
	if err != nil {
		t.Fatal(err)
	}

	for n := range root.Descendants() {
		if n.Data == "pre" && n.FirstChild != nil {
			if err := json.Unmarshal([]byte(n.FirstChild.Data), out); err != nil {
				t.Fatal(err)
			}
			return
		}
	}
	t.Fatal("the browser measured nothing")
}

// Run runs Chromium and returns what it printed.
func Run(t *testing.T, args ...string) []byte {
	t.Helper()
	var messages strings.Builder
	cmd := chromium(t, args...)
	cmd.Stderr = &messages
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %s", err, messages.String())
	}
	return out
}

// chromium returns the browser in the cache folder, which `cmd/test/setup.sh browser` fills.
func chromium(t *testing.T, args ...string) *exec.Cmd {
	t.Helper()
	cache := os.Getenv("MOORING_CACHE")
	if cache == "" {
		dir, err := os.UserCacheDir()
		if err != nil {
			t.Fatal(err)
		}
		cache = filepath.Join(dir, "mooring")
	}

	tree := filepath.Join(cache, "browser")
	dir := t.TempDir()
	fonts := filepath.Join(dir, "fonts.conf")
	if err := os.WriteFile(fonts,
		fmt.Appendf(nil, "<fontconfig><dir>%s/usr/share/fonts</dir><cachedir>%s</cachedir></fontconfig>", tree, dir), 0o600); err != nil {
		t.Fatal(err)
	}

	// The sandbox needs privileges that a build machine may lack. The page is trusted.
	cmd := exec.CommandContext(t.Context(), filepath.Join(tree, "usr/lib/chromium/chromium-headless-shell"),
		append([]string{"--no-sandbox", "--disable-gpu", "--hide-scrollbars", "--user-data-dir=" + dir}, args...)...)
	cmd.Env = []string{"HOME=" + dir, "FONTCONFIG_FILE=" + fonts, "LD_LIBRARY_PATH=" + strings.Join([]string{
		tree + "/usr/lib/x86_64-linux-gnu", tree + "/lib/x86_64-linux-gnu", tree + "/usr/lib/x86_64-linux-gnu/pulseaudio",
	}, ":")}
	return cmd
}
