// Shows a job: its result, its next run, and its runs on a timeline.
import { duration, fill, isolate, set, short } from "./text.js";

const [minute, hour, day] = [60e3, 3600e3, 86400e3];

// One job runs every minute and another every night, so each timeline takes the shortest of these spans that has its last runs.
const spans = [
  [10 * minute, "10 min"], [hour, "1 h"], [6 * hour, "6 h"], [day, "24 h"], [7 * day, "7 d"], [30 * day, "30 d"],
];
const runsInSpan = 10;

export function showJob(row, { name, unknown, lastRun: run, left, lease }, now, announce) {
  const late = Boolean(run?.running) && left < lease / 2; // renewals are missing
  const kind = unknown ? "unknown" : run.bad ? "bad" : run.running ? "running" : run.outcome === "succeeded" ? "good" : "";
  if (kind === "bad" && row.kind !== undefined && row.kind !== "bad") announce(`${name}: ${run.result}`); // healthy runs are no news
  row.kind = kind;
  row.element.className = late ? `${kind} late` : kind;
  set(row.who, unknown ? "unknown" : run.result);
  row.who.title = unknown ? "" : `${run.result} ${run.identity ?? ""}`;
  set(row.epoch, unknown ? "too few nodes answer" : describeStart(run, late, now));
  set(row.next, unknown ? "" : describeNext(run, now));
  row.next.classList.toggle("held", Boolean(run?.suspended));
  set(row.detail, unknown ? "" : describeJob(run));
  showTimeline(row, now);
  if (row.details.open) showRuns(row, now);
}

function describeStart({ start, identity, running, bad }, late, now) {
  if (!start) return "";
  const age = duration(now - Date.parse(start));
  if (!running) return `${age} ago on ${short(identity)}`;
  return `${late ? "not renewed, " : ""}${bad ? "running " : ""}for ${age} on ${short(identity)}`;
}

function describeNext({ suspended, triggerWaits, nextRun }, now) {
  if (suspended || triggerWaits) return [suspended && "suspended", triggerWaits && "triggered"].filter(Boolean).join(", ");
  if (!nextRun) return "";
  const left = Date.parse(nextRun) - now;
  return left >= 0 ? `next in ${duration(left)}` : `due for ${duration(-left)}`;
}

function describeJob(run) {
  const next = run.nextRun && `The next run is due at ${new Date(run.nextRun).toLocaleString()}.`;
  return [describeRun(run) || `${isolate(run.result)}.`, next].filter(Boolean).join(" ");
}

export function describeRun(run) {
  if (!run?.start) return "";
  const took = run.end ? `, and took ${duration(Date.parse(run.end) - Date.parse(run.start))}` : "";
  return `The last run began at ${new Date(run.start).toLocaleString()} on ${isolate(run.identity)}${took}: ${isolate(run.result)}.`;
}

// kindOf returns the class of a run in the history.
function kindOf({ reason }) {
  if (!reason) return "running";
  if (reason === "succeeded" || reason === "exit code 0") return "good";
  return /^(failed|interrupted|expired|gone|exit code \d+)$/.test(reason) ? "bad" : "neutral";
}

// The rectangles stand where their times are, in seconds after the first one; the window moves over them.
function showTimeline(row, now) {
  const { terms, timeline } = row;
  const oldest = terms.at(-runsInSpan) ?? terms[0];
  const age = oldest ? now - Date.parse(oldest.from) : 0;
  const [span, label] = spans.find(([length]) => length >= age) ?? spans.at(-1);
  if (row.drawn !== terms || row.span !== span) {
    Object.assign(row, { drawn: terms, span, origin: oldest ? Date.parse(oldest.from) : now });
    timeline.replaceChildren(...terms.map((term) => drawRun(row, term)));
    timeline.setAttribute("aria-label", `${terms.length} runs, ${terms.filter((term) => kindOf(term) === "bad").length} failed`);
    set(row.axis, `${label} ago`);
  }
  timeline.setAttribute("viewBox", `${(now - span - row.origin) / 1000} 0 ${span / 1000} 1`);
}

function drawRun({ timeline, origin, span }, term) {
  const kind = kindOf(term);
  const start = Date.parse(term.from);
  const end = term.to ? Date.parse(term.to) : start + 30 * day;
  const from = Math.min(start, (term.to ? end : start) - span / 150); // even a short run is wide enough to see
  const height = kind === "good" || kind === "neutral" ? 0.5 : 1; // a failure stands out without its color too
  const rect = document.createElementNS(timeline.namespaceURI, "rect");
  const attributes = { class: kind, x: (from - origin) / 1000, width: (end - from) / 1000, y: 1 - height, height };
  for (const [name, value] of Object.entries(attributes)) rect.setAttribute(name, value);
  const title = document.createElementNS(timeline.namespaceURI, "title");
  title.textContent = `${new Date(start).toLocaleString()} on ${isolate(short(term.leader))}: ${term.reason ?? "running"}`;
  rect.append(title);
  return rect;
}

// showRuns fills the table of a job, the latest run first.
export function showRuns(row, now) {
  fill(row.table, row.terms.toReversed().map((term) => {
    const from = new Date(term.from);
    return [term.epoch || "", term.leader, from.toLocaleString(), duration((term.to ? Date.parse(term.to) : now) - from), term.reason ?? "running"];
  }));
}
