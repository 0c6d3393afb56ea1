// Values under the pointer, and the selection of a period. Positions are seconds from the start of a chart.
const element = (name, className, ...children) => {
	const e = Object.assign(document.createElement(name), {className});
	e.append(...children);
	return e;
};
const band = element("div", "band"), tip = element("div", "tip");
tip.setAttribute("role", "status");
// cursor is {plot, chart, at, anchor}. anchor is where a selection started.
let cursor;

function cursorOn(plot) {
	if (cursor?.plot !== plot) cursor = {plot, chart: JSON.parse(plot.dataset.chart)};
}

function clearCursor() {
	cursor = undefined;
	band.remove();
	tip.remove();
}

const selecting = () => cursor?.anchor !== undefined;
const selection = () => [cursor.anchor, cursor.at].sort((a, b) => a - b);

function moveCursor(to) {
	const {plot, chart} = cursor, clamp = s => Math.min(Math.max(s, 0), chart.seconds);
	const percent = s => 100 * clamp(s) / chart.seconds, at = cursor.at = clamp(to);
	const step = chart.steps.find(([start, end]) => start <= at && at <= end) ?? [at, at, "No data"];
	const [start, end] = selecting() ? selection() : step;
	Object.assign(band.style, {left: percent(start) + "%", right: 100 - percent(end) + "%"});
	Object.assign(tip.style, percent(at) < 50 ? {left: percent(at) + "%", right: ""} : {left: "", right: 100 - percent(at) + "%"});
	tip.replaceChildren(element("b", "", step[2]), ...step.slice(3).map((value, i) => {
		const [name, color] = chart.series[i];
		return element("p", "", element("i", color), chart.series.length > 1 ? name : "", element("b", "", value));
	}));
	plot.append(band, tip);
}

// An exported page has no listener for the event.
function finishSelection() {
	const {chart} = cursor, [start, end] = selection();
	clearCursor();
	if (end - start < Math.max(1, chart.seconds / 300)) return; // a click
	dispatchEvent(new CustomEvent("period", {detail: [start, end].map(s => new Date(1000 * Math.round(chart.from + s)))}));
}

function followPointer(event) {
	const plot = selecting() ? cursor.plot : event.target.closest(".plot");
	if (!plot || !selecting() && event.target.closest("a, text")) return clearCursor();
	cursorOn(plot);
	const box = plot.getBoundingClientRect();
	moveCursor((event.clientX - box.left) / box.width * cursor.chart.seconds);
}

addEventListener("pointermove", followPointer);
addEventListener("pointerdown", event => {
	followPointer(event);
	if (cursor && event.button === 0) cursor.anchor = cursor.at;
});
addEventListener("pointerup", () => selecting() && finishSelection());
addEventListener("pointercancel", clearCursor);
addEventListener("focusout", event => event.target === cursor?.plot && clearCursor());
addEventListener("keydown", event => {
	const direction = {ArrowLeft: -1, ArrowRight: 1}[event.key];
	if (event.key === "Escape") clearCursor();
	if (event.key === "Enter" && selecting()) finishSelection();
	if (!direction || event.altKey || event.metaKey || !event.target.matches(".plot")) return;
	event.preventDefault();
	cursorOn(event.target);
	const {chart, at = chart.seconds} = cursor;
	cursor.anchor = event.shiftKey ? cursor.anchor ?? at : undefined;
	moveCursor(at + direction * chart.seconds / Math.max(chart.steps.length, 20));
});
