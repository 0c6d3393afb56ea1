// update changes only what differs in a page, so that the focus, inputs, open sections and selected text stay.

// identity is equal for the nodes of two versions that show the same thing, wherever they are.
function identity(node) {
	if (node.nodeType !== Node.ELEMENT_NODE) return node.nodeName;
	const subject = node.matches("tr, li, .member, .shard, .nodes > section") ? node.querySelector("a[href], b, td") : node;
	const link = subject?.matches("a[href]") ? subject : subject?.matches("td") && subject.querySelector("a[href]");
	const name = link ? link.pathname + link.textContent : subject !== node && subject?.textContent;
	const heading = node.matches(".card:not(.answer), .chart") && node.querySelector(":scope > h2, figcaption b")?.firstChild?.textContent;
	return [node.nodeName, node.classList[0], node.dataset.key ?? node.dataset.tab ?? (name || heading)].join(" ");
}

function update(old, next) {
	if (old.isEqualNode(next)) return;
	if (old.nodeType !== Node.ELEMENT_NODE) return void (old.nodeValue = next.nodeValue);
	if (old.matches("details.period[open]")) return;
	if (old.matches("details")) next.open = old.open;
	for (const {name} of [...old.attributes]) if (!next.hasAttribute(name)) old.removeAttribute(name);
	for (const {name, value} of next.attributes) if (old.getAttribute(name) !== value) old.setAttribute(name, value);
	updateChildren(old, next);
}

function updateChildren(old, next) {
	const spare = new Map();
	for (const child of old.childNodes) {
		const key = identity(child);
		spare.has(key) ? spare.get(key).push(child) : spare.set(key, [child]);
	}

	const wanted = [...next.childNodes].map(child => {
		const kept = spare.get(identity(child))?.shift();
		if (kept) update(kept, child);
		return kept ?? child;
	});
	[...spare.values()].flat().forEach(child => child.remove());

	// A node that moves loses the focus, so the others move around it.
	let position = old.firstChild;
	for (const child of wanted) {
		if (child === position || child.contains(document.activeElement)) {
			position = child.nextSibling;
		} else {
			old.insertBefore(child, position);
		}
	}
}
