// Live updates and navigation. The server sends <main> whenever it changes, and heartbeats with the time in between.
const stale = document.getElementById("stale"), stamp = document.getElementById("as-of");
const loading = on => document.body.classList.toggle("loading", on);
let stream, retry, silence, typing, pending;

function warn(reason) {
	loading(false);
	stale.textContent = `Not updated since ${stamp.textContent}. ${reason} Retrying…`;
	stale.hidden = false;
}

function show(html) {
	clearTimeout(pending);
	if (selecting()) return void (pending = setTimeout(show, 200, html));
	const next = document.createElement("main"), was = cursor;
	next.innerHTML = html;
	arrange(next);
	clearCursor();
	update(document.querySelector("main"), next);
	if (was?.plot.isConnected && was.plot.matches(".plot")) {
		cursorOn(was.plot);
		moveCursor(was.at);
	}
}

function expectHeartbeat() {
	clearTimeout(silence);
	silence = setTimeout(warn, 30000, "The server does not respond.");
}

function disconnect() {
	stream?.close();
	[retry, silence].forEach(timer => clearTimeout(timer));
}

// A hidden page has no stream, so that it causes no queries.
function connect() {
	disconnect();
	if (document.hidden || !document.body.matches(".live")) return;
	const path = location.pathname.slice(new URL(document.baseURI).pathname.length - 1);
	let failure, alive = false;
	stream = new EventSource("live?of=" + encodeURIComponent(path + location.search));
	stream.onmessage = event => show(event.data);
	stream.addEventListener("failed", event => { failure = event.data; });
	stream.addEventListener("alive", event => {
		if (!alive) loading(false);
		alive = stale.hidden = true;
		stamp.textContent = event.data;
		expectHeartbeat();
	});
	stream.onerror = () => {
		disconnect();
		const expired = alive && !failure; // the server ends every stream after a while
		if (!expired) warn(failure ?? "The server cannot be reached.");
		retry = setTimeout(connect, expired ? 1000 : 5000);
	};
	expectHeartbeat();
}

function visit(url) {
	loading(true);
	location.assign(url);
}

function applyFilters(field) {
	const url = new URL(location.href);
	url.search = new URLSearchParams([...new FormData(field.form)].filter(([, value]) => value));
	if (field.name === "namespace") return visit(url);
	history.replaceState(null, "", url);
	loading(true);
	connect();
}

addEventListener("period", ({detail}) => {
	const url = new URL(location.href);
	["since", "finding"].forEach(name => url.searchParams.delete(name));
	["from", "to"].forEach((name, i) => url.searchParams.set(name, detail[i].toISOString().replace(".000", "")));
	visit(url);
});
addEventListener("click", event => {
	const link = event.target.closest("a[href]:not([download])");
	if (!link) return;
	// With a fragment, a link to the page itself would not load it again.
	if (link.pathname === location.pathname && link.search !== location.search) link.hash = location.hash;
	if (!event.ctrlKey && !event.metaKey && !event.shiftKey && !/\/json$/.test(link.pathname)) loading(true);
});
addEventListener("input", ({target}) => {
	clearTimeout(typing);
	if (target.matches(".filters [type=search]")) typing = setTimeout(applyFilters, 200, target);
});
addEventListener("change", ({target}) => target.matches(".filters :not([type=search])") && applyFilters(target));
addEventListener("submit", () => loading(true));
addEventListener("keydown", event => {
	const search = document.querySelector("[type=search]");
	if (event.key !== "/" || !search || event.target.matches("input")) return;
	event.preventDefault();
	search.focus();
});
document.addEventListener("visibilitychange", connect);
addEventListener("pagehide", disconnect);
addEventListener("pageshow", event => {
	loading(false);
	if (event.persisted) connect();
});
connect();
