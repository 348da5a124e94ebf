/** Imported first by a node: fills its own memory, or imitates a machine of 2 GiB whose memory other programs have taken. */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import { isMainThread } from 'node:worker_threads';

const { BALLAST_MIB: ballast, FILLED_MIB: filled, AVAILABLE_MIB: available } = process.env;

if (ballast !== undefined && isMainThread)
  Object.assign(globalThis, { ballast: Buffer.alloc(Number(ballast) * 2 ** 20, 1) });

// On SIGUSR2, the node takes as much as brings it to that size.
if (filled !== undefined && isMainThread) {
  const taken: Buffer[] = [];
  const usedKibibytes = (): number =>
    Number(/RssAnon:\s*(\d+)/.exec(fs.readFileSync('/proc/self/status', 'utf8'))?.[1]);
  process.on('SIGUSR2', () => {
    while (usedKibibytes() < Number(filled) * 1024) taken.push(Buffer.alloc(2 ** 20, 1));
  });
}

if (available !== undefined) {
  const meminfo = `MemTotal: ${2 ** 21} kB\nMemAvailable: ${Number(available) * 1024} kB\n`;
  fs.readFileSync = new Proxy(fs.readFileSync, {
    apply: (read, self, words) => (words[0] === '/proc/meminfo' ? meminfo : Reflect.apply(read, self, words)),
  });
  os.totalmem = () => 2 ** 31;
  syncBuiltinESMExports();
}
