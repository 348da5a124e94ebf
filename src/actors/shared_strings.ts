/** Discovered targets repeat most label names and many values, but arrive from other threads and nodes as copies. */
import type { LabelsFlat } from '../lib/model/index.ts';

/** When the table is full it starts afresh. Strings that are in use stay shared. */
const stringsMax = 20_000;

const strings = new Map<string, string>();

/** The same labels, with one string for equal texts. */
export function withSharedStrings(labels: LabelsFlat): LabelsFlat {
  if (strings.size > stringsMax) strings.clear();
  return labels.map((text) => {
    const known = strings.get(text);
    if (known === undefined) strings.set(text, text);
    return known ?? text;
  });
}
