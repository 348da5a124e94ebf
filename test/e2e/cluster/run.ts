/** `npm test -- leader-kills [--rounds N] [--nodes N]`: kills a cluster's leader again and again and says how long that hurt. */
import { parseArgs } from 'node:util';
import { TestNodes } from '../../harness/nodes.ts';
import { type KillRound, killLeaders } from './leader_kills.ts';
import { addSelfScraping, startSettled } from './self_scraping.ts';

/** Promised: a leader within this, half of the times within the median, and one table so long after it. */
const leaderMsMax = 5_000;
const leaderMsMedian = 2_000;
const tableMsMax = 2_000;

const { values } = parseArgs({
  options: { rounds: { type: 'string', default: '50' }, nodes: { type: 'string', default: '5' } },
});
const rounds = Number(values.rounds);
const nodes = Number(values.nodes);
const print = (text: string): void => void process.stdout.write(`${text}\n`);
const shown = (ms: number): string => `${(ms / 1000).toFixed(2)} s`;

/** Prints median and worst; the two of them. */
function summarize(
  what: string,
  all: readonly KillRound[],
  of: (round: KillRound) => number,
): [number, number] {
  const sorted = all.map(of).sort((a, b) => a - b);
  const median = sorted[Math.floor(sorted.length / 2)] ?? 0;
  const worst = sorted.at(-1) ?? 0;
  print(`${what}: median ${shown(median)}, worst ${shown(worst)}`);
  return [median, worst];
}

async function run(): Promise<boolean> {
  const cluster = new TestNodes();
  try {
    await startSettled(await addSelfScraping(cluster, nodes));
    const done = await killLeaders(cluster.all, rounds, ({ killed, leaderMs, tableMs, takenOverMs }) => {
      print(
        `${killed}: leader ${shown(leaderMs)}, one table ${shown(tableMs)} later, taken over ${shown(takenOverMs)}`,
      );
    });
    const [median, worst] = summarize('a new leader', done, ({ leaderMs }) => leaderMs);
    const [, table] = summarize('one table after that', done, ({ tableMs }) => tableMs);
    summarize('all shards taken over', done, ({ takenOverMs }) => takenOverMs);
    return median <= leaderMsMedian && worst <= leaderMsMax && table <= tableMsMax;
  } catch (error) {
    print(cluster.logs());
    throw error;
  } finally {
    await cluster.close();
  }
}

if (!Number.isSafeInteger(rounds) || rounds < 1 || !Number.isSafeInteger(nodes) || nodes < 3) {
  process.stderr.write('usage: node test/e2e/cluster/run.ts --rounds N --nodes N, at least 3 nodes\n');
  process.exitCode = 2;
} else if (!(await run())) {
  print('That is longer than promised.');
  process.exitCode = 1;
}
