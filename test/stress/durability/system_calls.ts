/** Records a process' system calls with strace, and derives from them what a power failure could still undo. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { errorText } from '../../../src/lib/base/index.ts';
import { assertEngineLoads, type EngineName } from '../../../src/storage/tsdb/index.ts';

export interface SystemCall {
  readonly kind: 'write' | 'sync' | 'create' | 'rename' | 'remove';
  /** For a rename, the old one. */
  readonly path: string;
  readonly newPath: string;
  readonly text: string;
  /** Lines of the trace. Calls of other threads can lie between them. */
  readonly began: number;
  readonly ended: number;
}

const kinds: Readonly<Record<SystemCall['kind'], string>> = {
  write: 'p?write(v|v2|64)?',
  sync: 'f(data)?sync',
  create: '(open|mkdir|link)(at)?',
  rename: 'rename(at|at2)?',
  remove: 'unlink(at)?|rmdir',
};

/** The program follows these words, and keeps their process ID. */
export const straceWords = (traceFile: string): string[] => [
  ...['strace', '-DfyqqI1', '--seccomp-bpf', '-s', '2000', '-o', traceFile],
  ...['-e', `trace=/^(${Object.values(kinds).join('|')})$`],
];

export async function skipUnlessTraceable(engine: EngineName): Promise<string | false> {
  const { error, status } = spawnSync('strace', ['true']);
  if (error !== undefined) return 'NOT CHECKED: strace is not installed';
  if (status !== 0) return 'NOT CHECKED: only root may trace a process here';
  return assertEngineLoads(engine).then(
    () => false,
    (cause: unknown) => `NOT CHECKED: ${errorText(cause)}`,
  );
}

/** The successful calls. A sync counts from its end, and any other call from its start. */
export function readCalls(traceFile: string): SystemCall[] {
  const calls: SystemCall[] = [];
  const unfinished = new Map<string, readonly [began: number, text: string]>();
  const patterns = Object.entries(kinds).map(
    ([kind, names]) => [kind as SystemCall['kind'], RegExp(`^(${names})\\(.* = \\d[^"]*$`)] as const,
  );
  for (const [ended, line] of readFileSync(traceFile, 'utf8').split('\n').entries()) {
    const [, thread = '', rest = ''] = /^(\d+) +(.*)/.exec(line) ?? [];
    if (rest.endsWith('<unfinished ...>')) unfinished.set(thread, [ended, rest]);
    const [began, start] = (rest.startsWith('<...') && unfinished.get(thread)) || [ended, ''];
    const text = start + rest;
    const [kind] = patterns.find(([, pattern]) => pattern.test(text)) ?? [];
    if (kind === undefined || /^open(?!.*O_CREAT)/.test(text)) continue;
    const quoted = kind === 'write' || kind === 'sync' ? /^\w+\(\d+<(.*?)>/g : /"(.*?)"/g;
    const [first = '', newPath = first] = Array.from(text.matchAll(quoted), ([, path]) => path);
    calls.push({ kind, path: kind === 'create' ? newPath : first, newPath, text, began, ended });
  }
  const at = ({ kind, began, ended }: SystemCall): number => (kind === 'sync' ? ended : began);
  return calls.sort((a, b) => at(a) - at(b));
}

/** By POSIX, bytes are durable once their file is synced, and a name once its directory is. */
export class PageCache {
  /** For each path, when its last unsynced write ended, and when it got its unsynced name; 0 for none. */
  readonly #files = new Map<string, { bytes: number; name: number }>();

  apply({ kind, path, newPath, began, ended }: SystemCall): void {
    const files = this.#files;
    const file = files.get(path);
    if (kind === 'create' && file === undefined) files.set(path, { bytes: 0, name: ended });
    if (kind === 'write' && file !== undefined) file.bytes = ended;
    if (kind === 'remove') files.delete(path);
    if (kind === 'rename') this.#rename(path, newPath, ended);
    if (kind !== 'sync') return;
    if (file !== undefined && file.bytes < began) file.bytes = 0;
    for (const [child, one] of files) if (dirname(child) === path && one.name < began) one.name = 0;
  }

  #rename(from: string, to: string, ended: number): void {
    for (const [path, file] of [...this.#files]) {
      if (path !== from && !path.startsWith(`${from}/`)) continue;
      this.#files.delete(path);
      this.#files.set(to + path.slice(from.length), path === from ? { ...file, name: ended } : file);
    }
  }

  /** What is not durable of these files and of the directories above them. */
  unsynced(isMeant: (path: string) => boolean): string[] {
    const found = new Set<string>();
    for (const [path, { bytes }] of this.#files) {
      if (!isMeant(path)) continue;
      if (bytes > 0) found.add(`the bytes of ${path}`);
      for (let name = path; this.#files.has(name); name = dirname(name))
        if (this.#files.get(name)?.name !== 0) found.add(`the name of ${name}`);
    }
    return [...found];
  }
}
