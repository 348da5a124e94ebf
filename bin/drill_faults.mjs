/**
 * `torchring local --drill` has every thread of its nodes import this, to slow a disk or cut a link without privileges.
 * No other node loads it. The file that TORCHRING_DRILL_FAULTS names holds the current faults.
 */
import { readFileSync } from 'node:fs';
import { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

const lookMs = 200;
let faults = {};
/** With the port that each was opened to, and whether it was left hanging. */
const sockets = new Map();

const isCut = (port) =>
  faults.cutPorts !== undefined && port >= faults.cutPorts[0] && port <= faults.cutPorts[1];

setInterval(() => {
  try {
    faults = JSON.parse(readFileSync(process.env.TORCHRING_DRILL_FAULTS, 'utf8'));
  } catch {
    faults = {};
  }
  for (const [socket, { port, hangs }] of sockets) if (isCut(port) !== hangs) socket.destroy();
}, lookMs).unref();

const { connect } = Socket.prototype;
Socket.prototype.connect = function (...words) {
  const port = Number(words.flat()[0]?.port);
  const hangs = isCut(port);
  sockets.set(this, { port, hangs });
  this.once('close', () => sockets.delete(this));
  if (!hangs) return connect.apply(this, words);
  this.connecting = true;
  return this;
};

// LevelDB's addon writes the WAL and the Raft log.
const { dlopen } = process;
process.dlopen = (addon, ...words) => {
  dlopen(addon, ...words);
  const { batch_do: write } = addon.exports;
  if (write === undefined) return;
  addon.exports.batch_do = (...batch) => {
    const { writeMs } = faults;
    return writeMs === undefined ? write(...batch) : write(...batch).then(() => sleep(writeMs));
  };
};
