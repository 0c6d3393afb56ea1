// Clears and reloads a page when its login has ended, or the user's permissions for it have changed.
{
	const path = location.pathname.slice(new URL(document.baseURI).pathname.length - 1);
	const address = "access?of=" + encodeURIComponent(path + location.search);
	let known;

	async function checkAccess() {
		if (document.hidden && known) return;
		const reply = await fetch(address).catch(() => undefined);
		if (!reply?.ok && reply?.status !== 401) return;

		const access = await reply.text();
		known ??= access;
		if (reply.ok && access === known) return;

		document.querySelector("main").replaceChildren();
		location.reload();
	}

	setInterval(checkAccess, 10000);
	document.addEventListener("visibilitychange", checkAccess);
	addEventListener("pageshow", checkAccess);
}
