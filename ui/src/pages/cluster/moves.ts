import type { Movement } from '../../api/types.ts';

/** The transfers between one pair of nodes. */
export interface Route {
  from: string;
  to: string;
  shards: number;
  handoffs: number;
  waiting: boolean;
  progress: Movement['progress'];
}

export function routesOf(movements: Movement[]): Route[] {
  return [...Map.groupBy(movements, ({ from, to }) => `${from}\n${to}`).values()].map((moves) => {
    const { from, to } = moves[0] as Movement;
    const started = moves.flatMap(({ progress }) => progress ?? []);
    const sum = (values: (number | null)[]) =>
      values.reduce((total: number, value) => total + (value ?? 0), 0);
    const progress = {
      bytesDone: sum(started.map(({ bytesDone }) => bytesDone)),
      bytesTotal: sum(started.map(({ bytesDone, bytesTotal }) => bytesTotal ?? bytesDone)) || null,
      // Each transfer reports the rate and the time of its whole pair of nodes.
      bytesPerSecond: started.find(({ bytesPerSecond }) => bytesPerSecond)?.bytesPerSecond ?? null,
      secondsLeft: started.find(({ secondsLeft }) => secondsLeft !== null)?.secondsLeft ?? null,
    };
    return {
      from,
      to,
      shards: moves.length,
      handoffs: moves.filter(({ handover }) => handover).length,
      waiting: moves.every(({ waiting }) => waiting),
      progress: started.length > 0 ? progress : null,
    };
  });
}
