// Tabs and sort order. The URL's fragment holds both, such as #tab=users&sort=-Load.
const settings = () => new URLSearchParams(location.hash.slice(1));

function sortTable(table, order) {
	const heads = [...table.tHead.rows[0].cells], descending = order.startsWith("-");
	const column = heads.findIndex(th => th.textContent === order.replace(/^-/, ""));
	if (column < 0) return;
	heads.forEach(th => th.removeAttribute("aria-sort"));
	heads[column].setAttribute("aria-sort", descending ? "descending" : "ascending");
	const compare = (a, b) => "value" in a.dataset
		? a.dataset.value - b.dataset.value
		: a.textContent.localeCompare(b.textContent, "en", {numeric: true});
	const body = table.tBodies[0];
	body.append(...[...body.rows].sort((a, b) => compare(a.cells[column], b.cells[column]) * (descending ? -1 : 1)));
}

// arrange applies the settings to a page, or to an update before it is shown.
function arrange(root) {
	for (const card of root.querySelectorAll(".tables")) {
		const tabs = [...card.querySelectorAll("button[data-tab]")];
		const chosen = tabs.find(tab => tab.dataset.tab === settings().get("tab")) ?? tabs[0];
		if (!chosen) continue;
		chosen.parentNode.hidden = false;
		tabs.forEach(tab => tab.setAttribute("aria-current", tab === chosen));
		card.querySelectorAll("section").forEach(s => { s.hidden = s.dataset.tab !== chosen.dataset.tab; });
	}
	root.querySelectorAll("table.data:not([data-partial])").forEach(table => sortTable(table, settings().get("sort") ?? "-Load"));
	root.querySelectorAll("button.copy").forEach(button => { button.hidden = false; });
}

addEventListener("click", event => {
	const tab = event.target.closest("button[data-tab]"), head = event.target.closest(".data:not([data-partial]) th"), next = settings();
	if (tab) {
		next.set("tab", tab.dataset.tab);
	} else if (head) {
		const was = head.getAttribute("aria-sort"), descending = was ? was === "ascending" : head.matches(".n");
		next.set("sort", (descending ? "-" : "") + head.textContent);
	} else {
		return;
	}
	history.replaceState(null, "", new URL("#" + next, location.href));
	arrange(document);
});
addEventListener("hashchange", () => arrange(document));
arrange(document);
