// The server sends <main> whenever it changes, and heartbeats with the time in between. After 30 seconds
// without a heartbeat, the page shows a warning.
const stale = document.getElementById("stale"), stamp = document.getElementById("as-of");
let live, heard = Date.now();
const open = () => {
	live = new EventSource("/live?of=" + encodeURIComponent(location.pathname + location.search));
	live.onmessage = e => {
		// Preserve expanded sections and the scroll position of tables.
		const main = document.querySelector("main"), all = q => [...main.querySelectorAll(q)];
		const open = all("details").map(d => d.open), at = all(".wide").map(w => w.scrollLeft);
		main.innerHTML = e.data;
		all("details").forEach((d, i) => { d.open = open[i]; });
		all(".wide").forEach((w, i) => { w.scrollLeft = at[i]; });
	};
	live.addEventListener("alive", e => { heard = Date.now(); stamp.textContent = e.data; });
	// Browsers reconnect after a lost connection, but not after an error response.
	live.onerror = () => { if (live.readyState === EventSource.CLOSED && !document.hidden) setTimeout(() => { live.close(); open(); }, 5000); };
};
// Browsers limit the connections per server, so a hidden page closes its stream.
document.addEventListener("visibilitychange", () => {
	live.close();
	if (!document.hidden) open();
});
addEventListener("pagehide", () => live.close());
setInterval(() => { stale.hidden = document.hidden || Date.now() - heard < 30000; }, 1000);
open();
