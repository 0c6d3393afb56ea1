// The buttons that copy a statement or a command. table.js shows them.
async function copy(button) {
	const code = button.previousElementSibling;
	try {
		await navigator.clipboard.writeText(code.textContent);
	} catch {
		// Without HTTPS or localhost, a page has no clipboard API.
		getSelection().selectAllChildren(code);
		if (!document.execCommand("copy")) return;
	}
	button.textContent = "Copied";
	setTimeout(() => { button.textContent = "Copy"; }, 2000);
}

addEventListener("click", event => {
	const button = event.target.closest("button.copy");
	if (button) copy(button);
});
