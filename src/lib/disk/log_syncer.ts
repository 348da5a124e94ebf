/**
 * For a synced write, LevelDB syncs the bytes of its newest log file and nothing else. After it has begun a new one, the
 * end of the former and the name of the new are not durable until a table is written, which a close cuts short.
 */
import { readdirSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { syncDirectory, unlessMissing } from './files.ts';

/** Await the returned function after each synced write to the database. All earlier writes are then durable too. */
export function logSyncer(databasePath: string): () => Promise<void> {
  let synced: string | undefined;
  return async () => {
    // Mostly nothing has changed, which is not worth a turn of the event loop.
    const logs = readdirSync(databasePath)
      .filter((name) => /^\d+\.log$/.test(name))
      .sort((a, b) => Number.parseInt(a, 10) - Number.parseInt(b, 10));
    if (logs.at(-1) === synced) return;
    for (const name of logs.slice(0, -1)) {
      const file = await unlessMissing(open(join(databasePath, name), 'r+'));
      await file?.datasync().finally(() => file.close());
    }
    await syncDirectory(databasePath);
    // The database may be new, or renamed by a repair.
    if (synced === undefined) await syncDirectory(dirname(databasePath));
    synced = logs.at(-1);
  };
}
