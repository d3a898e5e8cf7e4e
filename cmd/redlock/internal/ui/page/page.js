// Shows what GET events tells. Names and identities are text that anybody may have written: they are set as text only.
import { describeRun, showJob, showRuns } from "./jobs.js";
import { duration, fill, isolate, set, short } from "./text.js";

const find = (id) => document.getElementById(id);
const rows = new Map(); // elements by the name of their election
const jobs = new Map(); // the same for jobs
const groups = new Map(); // and for groups of shards
const histories = new Map(); // terms by name; they are sent only once
const noTerms = [];
const colors = new Map(); // by identity, in the order in which they come
const byName = new Intl.Collator("en", { numeric: true }).compare;

connect();

function connect() {
  const events = new EventSource("events");
  events.onopen = () => showConnection(true);
  events.onerror = () => {
    showConnection(false);
    // After an error response, such as a proxy's, the browser does not try again.
    if (events.readyState === EventSource.CLOSED) setTimeout(connect, 3000);
  };
  events.addEventListener("terms", (e) => {
    const { name, terms } = parse(e.data);
    histories.set(name, terms);
  });
  events.addEventListener("state", (e) => showState(parse(e.data)));
}

// parse shows control characters as escapes: a right-to-left override would reverse the text that follows. Only the line
// breaks and tabs of a job's error become spaces.
function parse(json) {
  const escape = (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return JSON.parse(json, (key, value) => {
    if (typeof value !== "string") return value;
    const text = key === "result" ? value.replace(/(\r?\n|[\t ])+/g, " ").replace(/ $/, "") : value;
    return text.replace(/[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu, escape);
  });
}

function showState(state) {
  const now = Date.parse(state.time);
  const span = Math.min(Math.max(now - Date.parse(state.opened), 10 * 60e3), 12 * 3600e3);
  find("namespace").textContent = state.namespace || "without namespace";
  find("axis").firstElementChild.textContent = `${duration(span)} ago`;
  showNodes(state.nodes, now);
  const elections = state.elections.filter((e) => !e.isJob);
  const allJobs = state.elections.filter((e) => e.isJob);
  for (const election of elections) {
    showElection(rowOf(election.name), election, state.nodes, now, span);
  }
  for (const job of allJobs) {
    const row = rowOf(job.name, jobs, "job");
    showJob(row, job, now, announce);
    filter(row);
  }
  for (const group of state.groups ?? []) showGroup(group, elections.filter((e) => e.group === group.name));
  for (const [known, present] of [[rows, elections], [jobs, allJobs], [groups, state.groups ?? []]]) {
    const names = new Set(present.map((e) => e.name));
    for (const [name, row] of known) {
      if (names.has(name)) continue;
      row.element.remove();
    }
  }
  const top = [...elections.filter((e) => !e.group).map((e) => rows.get(e.name)), ...(state.groups ?? []).map((g) => groups.get(g.name))];
  arrange(find("elections"), top.sort((a, b) => byName(a.name, b.name)));
  arrange(find("jobs"), allJobs.map((e) => jobs.get(e.name)).sort((a, b) => byName(a.name, b.name)));
  find("jobs-section").hidden = allJobs.length === 0;
  find("axis").hidden = allJobs.length > 0 && top.length === 0; // each job has its own
  showNote(state);
}

// announce tells a screen reader of a change.
function announce(text) {
  find("news").textContent = text;
}

// arrange moves only the rows that are out of place, so that the focus stays.
function arrange(list, wanted) {
  wanted.forEach(({ element }, i) => list.children[i] === element || list.insertBefore(element, list.children[i] ?? null));
}

function showGroup({ name, shards, members }, elections) {
  const row = rowOf(name, groups, "group");
  const led = elections.filter((e) => e.leader).length;
  row.element.className = led < elections.length ? "vacant" : "";
  set(row.who, `${led} of ${shards} shards led`);
  set(row.epoch, members.length === 1 ? "1 member" : `${members.length} members`);
  row.who.title = members.map((m) => m.identity).join(" ");
  row.element.querySelector(".strip").replaceChildren(...elections.map((e) => Object.assign(document.createElement("i"), { className: e.leader && colorOf(e.leader) })));
  fill(row.table, members.map((m) => [m.identity, [m.leads, m.leaving && "leaving, or unhealthy", m.waiting && "waiting"].filter(Boolean).join("; ")]));
  arrange(row.element.querySelector(".shards"), elections.map((e) => rows.get(e.name)));
  filter(row);
}

function showConnection(live) {
  find("connection").textContent = live ? "live" : "connection lost, trying again";
  find("connection").classList.toggle("live", live);
}

function showNodes(nodes, now) {
  const list = find("nodes");
  while (list.children.length < nodes.length) list.append(copy("node"));
  nodes.forEach((node, i) => {
    const [, name, text] = list.children[i].children;
    list.children[i].className = node.up ? "" : "down";
    name.textContent = node.name;
    text.textContent = node.up ? `${node.latency.toFixed(1)} ms` : `no answer for ${duration(now - Date.parse(node.since))}: ${node.error.split(": ").at(-1)}`;
    text.title = node.error ?? "";
  });
}

function showElection(row, election, nodes, now, span) {
  const { leader, epoch, since, left, lease, unknown, kubernetesLease } = election;
  const late = left < lease / 2; // renewals are missing
  row.element.className = unknown ? "unknown" : leader ? (late ? "late" : "") : "vacant";
  const who = unknown ? "unknown" : leader ? short(leader) : kubernetesLease ? "the Lease decides" : "nobody leads";
  if (row.who.textContent !== who && row.who.textContent !== "") {
    announce(`${election.name}: ${leader ? `${who} leads` : who}`);
  }
  set(row.who, who);
  row.who.title = leader;
  row.swatch.className = leader ? colorOf(leader) : "";
  row.rank = describeRank(election);
  set(row.rankLine, election.priority || election.unable ? row.rank : ""); // elections without priorities have pins too
  row.rankLine.classList.toggle("unable", Boolean(election.unable));
  const vacantSince = row.terms.at(-1)?.to;
  set(row.epoch, unknown ? "too few nodes answer"
    : leader ? [epoch && `epoch ${epoch}`, since && `for ${duration(now - Date.parse(since))}`].filter(Boolean).join(" ")
    : kubernetesLease ? `kubectl get lease -n ${kubernetesLease.namespace} ${kubernetesLease.name}`
    : vacantSince ? `for ${duration(now - Date.parse(vacantSince))}` : "");
  row.bar.style.width = `${Math.min(100, (100 * left) / lease || 0)}%`;
  set(row.seconds, `${Math.ceil(left / 1000)} s left`);
  const on = election.on && `The lease is on ${election.on.length} of ${nodes.length} nodes: ${election.on.map((i) => nodes[i].name).join(", ")}.`;
  set(row.detail, [leader && `Led by ${isolate(leader)}.`, election.advertised && `It advertises ${isolate(election.advertised)}.`, on, describeRun(election.lastRun)].filter(Boolean).join(" "));
  showTimeline(row, now, span);
  if (row.details.open) showTable(row, now);
  filter(row);
}

function describeRank({ priority, pinned, unable }) {
  return [unable && "unable to work", priority && `priority ${priority}`, pinned && "pinned"].filter(Boolean).join(", ");
}

// The rectangles stand where their times are, in seconds after the first one; the window moves over them.
function showTimeline(row, now, span) {
  const { terms, timeline } = row;
  if (row.drawn !== terms) {
    row.drawn = terms;
    row.origin = terms.length ? Date.parse(terms[0].from) : now;
    timeline.replaceChildren(...terms.map((term) => {
      const rect = document.createElementNS(timeline.namespaceURI, "rect");
      const from = (Date.parse(term.from) - row.origin) / 1000;
      const to = term.to ? (Date.parse(term.to) - row.origin) / 1000 : from + 1e7;
      const title = document.createElementNS(timeline.namespaceURI, "title");
      title.textContent = `${isolate(short(term.leader))}${term.epoch ? `, epoch ${term.epoch}` : ""}`;
      rect.setAttribute("class", colorOf(term.leader));
      rect.setAttribute("x", from);
      rect.setAttribute("width", to - from);
      rect.setAttribute("height", 1);
      rect.append(title);
      return rect;
    }));
    timeline.setAttribute("aria-label", `${terms.length} terms`);
  }
  timeline.setAttribute("viewBox", `${(now - span - row.origin) / 1000} 0 ${span / 1000} 1`);
}

function showTable(row, now) {
  fill(row.table, row.terms.toReversed().map((term) => {
    const from = new Date(term.from);
    const ended = term.reason ?? (!term.to && row.rank ? `leads: ${row.rank}` : "");
    return [term.epoch || "", term.leader, from.toLocaleString(), duration((term.to ? Date.parse(term.to) : now) - from), ended];
  }));
}

function showNote({ elections, problem }) {
  const empty = elections.length ? "" : "There is no election in this namespace yet. It appears here when its first candidate begins.";
  find("note").hidden = !(problem || empty);
  set(find("note"), problem || empty);
  const troubled = elections.filter((e) => (e.isJob ? e.unknown || e.lastRun.bad : !e.leader)).length;
  document.title = troubled ? `(${troubled}) Elections` : "Elections";
}

// rowOf returns the elements of an election, a job or a group.
function rowOf(name, known = rows, template = "election") {
  let row = known.get(name);
  if (!row) {
    const element = copy(template);
    const part = (selector) => element.querySelector(selector);
    row = {
      name, element,
      get terms() { return histories.get(name) ?? noTerms; },
      who: part(".who bdi"), swatch: part(".leader i"), epoch: part(".epoch"), rankLine: part(".rank"),
      bar: part(".bar span"), seconds: part(".seconds"), next: part(".next"), axis: part(".axis span"),
      timeline: part(".timeline"), details: part("details"), detail: part(".detail"), table: part("tbody"),
    };
    part(".name bdi").textContent = part(".name").title = name;
    if (known === rows) row.details.addEventListener("toggle", () => showTable(row, Date.now()));
    if (known === jobs) row.details.addEventListener("toggle", () => showRuns(row, Date.now()));
    known.set(name, row);
  }
  return row;
}

function filter(row) {
  const wanted = find("filter").value.trim().toLowerCase();
  row.element.hidden = !`${row.name} ${row.who.title}`.toLowerCase().includes(wanted);
}

find("filter").addEventListener("input", () => [...rows.values(), ...jobs.values(), ...groups.values()].forEach(filter));
document.addEventListener("keydown", (e) => {
  const typing = document.activeElement === find("filter");
  if (e.key === "/" && !typing) {
    e.preventDefault();
    find("filter").focus();
  }
  if (e.key === "ArrowDown" || e.key === "ArrowUp") {
    const lines = [...document.querySelectorAll("main summary")].filter((e) => e.checkVisibility());
    const at = lines.indexOf(document.activeElement);
    const next = lines[at + (e.key === "ArrowDown" ? 1 : -1)];
    if (next && (at >= 0 || typing)) {
      e.preventDefault();
      next.focus();
    }
  }
});

function copy(template) {
  return find(template).content.firstElementChild.cloneNode(true);
}

function colorOf(identity) {
  if (!colors.has(identity)) colors.set(identity, `k${colors.size % 8}`);
  return colors.get(identity);
}
