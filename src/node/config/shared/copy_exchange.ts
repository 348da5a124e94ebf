/** Hands the files of a version to other nodes, and fetches them. */
import { randomBytes } from 'node:crypto';
import { constants } from 'node:fs';
import { type FileHandle, link, open, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type ClusterParts, isLiving } from '../../../cluster/index.ts';
import { errorText, type Random, shuffle } from '../../../lib/base/index.ts';
import { type Calls, type ControlCall, controlCall } from '../../../lib/calls/index.ts';
import { hasCode } from '../../../lib/disk/index.ts';
import type { FileSet } from '../file_set.ts';
import { requestSealed, type Sealed, type SealRequest, seal } from './sealing.ts';

/** Returns null if the node does not have the version. */
const copyCall: ControlCall<SealRequest & { readonly digest: string }, Sealed | null> = controlCall(
  'configCopy',
  { isCommand: true },
);
const peersPerAttempt = 3;

export interface ExchangeDeps {
  readonly cluster: ClusterParts<'members' | 'nodeId'>;
  readonly calls: Calls;
  readonly random: Random;
  /** A node must have one of these to get or to give files. */
  readonly secrets: () => Promise<readonly string[]>;
}

export class CopyExchange {
  readonly #deps: ExchangeDeps;

  constructor(deps: ExchangeDeps, filesOf: (digest: string) => FileSet | undefined) {
    this.#deps = deps;
    deps.calls.handle(copyCall, async ({ digest, ...request }) => {
      const files = filesOf(digest);
      return files === undefined ? null : seal(JSON.stringify(files), request, await deps.secrets(), digest);
    });
  }

  /** The nodes in `unlikely` are tried last. */
  async fetch(digest: string, unlikely: readonly string[]): Promise<FileSet> {
    const { cluster, calls, random, secrets } = this.#deps;
    const up = cluster.members
      .all()
      .filter(({ state, meta }) => isLiving(state) && meta.id !== cluster.nodeId);
    const rank = ({ meta }: (typeof up)[number]): number =>
      Number(meta.role === 'witness' || unlikely.includes(meta.id));
    const peers = shuffle(up, random).sort((a, b) => rank(a) - rank(b));
    let reason = 'no node that is up has it';
    for (const { meta } of peers.slice(0, peersPerAttempt)) {
      try {
        const { request, open: unseal } = requestSealed(await secrets(), digest);
        const sealed = await calls.node(meta.id, copyCall, { ...request, digest });
        if (sealed !== null) return JSON.parse(unseal(sealed)) as FileSet;
      } catch (error) {
        reason = `${meta.id}: ${errorText(error)}`;
      }
    }
    throw new Error(reason);
  }
}

/**
 * The secret of nodes that have none and listen only on loopback. Every user of the machine can call them, but only
 * their own may read their files or give them others.
 */
export async function secretOfUser(directory: string = tmpdir()): Promise<string> {
  const user = process.getuid?.();
  const path = join(directory, `torchring-${user ?? 'user'}.key`);
  await using file = await openKey(path).catch((error: unknown) => {
    if (!hasCode(error, 'ENOENT')) throw error;
    return createKey(path).then(() => openKey(path));
  });
  const { uid, mode } = await file.stat();
  if (user !== undefined && (uid !== user || (mode & 0o077) !== 0))
    throw new Error(`other users have access to ${path}; remove it, or set --cluster.secret-file`);
  return await file.readFile('utf8');
}

const openKey = (path: string): Promise<FileHandle> =>
  open(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);

/** The link fails if another node was first, and never shows half a key. */
async function createKey(path: string): Promise<void> {
  const draft = `${path}.${randomBytes(8).toString('hex')}`;
  await writeFile(draft, randomBytes(32).toString('hex'), { mode: 0o600, flag: 'wx' });
  try {
    await link(draft, path);
  } catch (error) {
    if (!hasCode(error, 'EEXIST')) throw error;
  } finally {
    await rm(draft);
  }
}
