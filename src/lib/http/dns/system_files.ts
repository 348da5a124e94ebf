/** /etc/hosts and /etc/nsswitch.conf, and how the resolver's files are kept up to date. */
import { readFile, stat } from 'node:fs/promises';
import { isIP } from 'node:net';
import { type Clock, Pace } from '../../base/index.ts';

/** The files may change while a container runs. */
const recheckMs = 1_000;
const absentCodes: readonly unknown[] = ['ENOENT', 'EACCES', 'EISDIR', 'ENOTDIR'];

/** Parses the file again only when it has changed. A missing file is empty, and a passing error keeps the last contents. */
export function parsedFile<T>(
  path: string,
  clock: Clock,
  parse: (text: string) => T | Promise<T>,
): () => Promise<T> {
  let known: { readonly version: string; readonly value: T } | undefined;
  let current: Promise<T>;
  let dueMs = Number.NEGATIVE_INFINITY;
  const refresh = async (): Promise<T> => {
    try {
      const { ino, size, ctimeMs } = await stat(path);
      const version = `${ino} ${size} ${ctimeMs}`;
      if (known?.version !== version) known = { version, value: await parse(await readFile(path, 'utf8')) };
    } catch (error) {
      if (known === undefined || absentCodes.includes((error as NodeJS.ErrnoException).code))
        known = { version: '', value: await parse('') };
    }
    dueMs = clock.monotonicMs() + recheckMs;
    return known.value;
  };
  return () => {
    if (clock.monotonicMs() < dueMs) return current;
    dueMs = Number.POSITIVE_INFINITY;
    current = refresh();
    return current;
  };
}

export const hostKey = (name: string): string => name.toLowerCase().replace(/\.$/, '');

/** The addresses by `hostKey`. Block lists have hundreds of thousands of lines. */
export async function parseHosts(
  text: string,
  clock: Clock,
): Promise<ReadonlyMap<string, readonly string[]>> {
  const hosts = new Map<string, string[]>();
  const pace = Pace.ofIngestion(clock);
  for (const line of text.split('\n')) {
    const [address = '', ...names] = line.replace(/#.*/, '').trim().split(/\s+/);
    if (isIP(address) === 0) continue;
    for (const key of names.map(hostKey)) {
      const known = hosts.get(key);
      if (known === undefined) hosts.set(key, [address]);
      else known.push(address);
    }
    if (pace.due) await pace.pause();
  }
  return hosts;
}

export type HostSource = 'files' | 'dns' | 'system';

/**
 * The sources of host names, in order. As in Go without cgo, actions are ignored, and an unknown source stands for DNS
 * unless that is listed. The system resolver comes last, if it may know more.
 */
export function parseNsswitch(text: string): readonly HostSource[] {
  const line = /^[ \t]*hosts[ \t]*:([^#\n]*)/m.exec(text)?.[1] ?? '';
  const listed: string[] = line.replace(/\[[^\]]*\]?/g, ' ').match(/\S+/g) ?? ['files', 'dns', 'system'];
  const isKnown = (name: string): name is 'files' | 'dns' => name === 'files' || name === 'dns';
  const own = listed.flatMap((name): HostSource[] => {
    if (isKnown(name)) return [name];
    return listed.includes('dns') ? [] : ['dns'];
  });
  return [...new Set(own), ...(listed.every(isKnown) ? [] : ['system' as const])];
}
