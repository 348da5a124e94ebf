/** Software RAID arrays. */
import type { Exposition } from '../../exposition.ts';
import type { Collector } from '../collector.ts';
import { list, read, readNumber } from '../files.ts';

function addArray(out: Exposition, device: string, members: string, details: string): void {
  const count = (pattern: RegExp): number => members.match(pattern)?.length ?? 0;
  const [, required, active] = (members.startsWith('active') && /\[(\d+)\/(\d+)\]/.exec(details)) || [];
  // Arrays without redundancy have no [n/m].
  const plainDisks = /raid0|linear/.test(members) ? count(/\[/g) : 0;
  const disks = { active: Number(active ?? plainDisks), failed: count(/\(F\)/g), spare: count(/\(S\)/g) };
  for (const [state, value] of Object.entries(disks))
    out.set('node_md_disks', 'Disks by state.', value, { device, state });
  out.set('node_md_disks_required', 'Disks of the complete array.', Number(required ?? plainDisks), {
    device,
  });
  const action = /(recovery|resync|check|reshape) ?=/.exec(details)?.[1];
  const current = action === 'recovery' ? 'recovering' : (action ?? members.split(' ')[0]);
  for (const state of ['active', 'inactive', 'recovering', 'resync', 'check']) {
    out.set('node_md_state', 'Whether the array is in this state.', Number(state === current), {
      device,
      state,
    });
  }
  const blocks = Number.parseInt(details, 10);
  const synced = action === undefined ? blocks : Number(/\((\d+)\/\d+\)/.exec(details)?.[1] ?? 0);
  out.set('node_md_blocks', 'Size of the array in blocks.', blocks, { device });
  out.set('node_md_blocks_synced', 'Synchronized blocks.', synced, { device });
}

export const mdadm: Collector =
  ({ proc, sys }) =>
  (out) => {
    for (const [, device = '', members = '', details = ''] of read(`${proc}/mdstat`).matchAll(
      /^(md\S*) : (.*)((?:\n[ \t].*)*)/gm,
    )) {
      addArray(out, device, members, details);
    }
    for (const device of list(`${sys}/block`, /^md/)) {
      const path = `${sys}/block/${device}/md`;
      out.set('node_md_raid_disks', 'Disks in the array.', readNumber(`${path}/raid_disks`), { device });
      out.set('node_md_degraded', 'Disks missing from the array.', readNumber(`${path}/degraded`) || 0, {
        device,
      });
    }
  };
