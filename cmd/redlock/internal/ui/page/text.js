// Writes text, for elections and jobs alike.

export function set(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

export function fill(table, lines) {
  table.replaceChildren(...lines.map((cells) => {
    const line = document.createElement("tr");
    line.append(...cells.map((text) => Object.assign(document.createElement("td"), { textContent: text })));
    return line;
  }));
}

// isolate keeps text in a right-to-left script from moving the words around it.
export function isolate(text) {
  return `\u2068${text}\u2069`;
}

// short leaves out the random part that client-go's users append to the name of the host.
export function short(identity) {
  return identity.replace(/_[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/, "");
}

// duration uses no-break spaces, so that a number stays on the line of its unit.
export function duration(ms) {
  const s = Math.max(0, Math.round(ms / 1000));
  const [d, h, min] = [Math.floor(s / 86400), Math.floor(s / 3600) % 24, Math.floor(s / 60) % 60];
  if (d) return `${d}\u00a0d ${h}\u00a0h`;
  if (h) return `${h}\u00a0h ${min}\u00a0min`;
  return min ? `${min}\u00a0min` : `${s}\u00a0s`;
}
